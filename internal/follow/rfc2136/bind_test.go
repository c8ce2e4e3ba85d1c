package rfc2136

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/follow/record"
	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/freeport"
)

const (
	secret = "dGhlIHNlY3JldCBvZiBhIHRlc3QsIGFuZCBvZiBubyBvbmU="
	other  = "YW5vdGhlciBzZWNyZXQgb2YgYSB0ZXN0IG9mIGZhaWxvdmVyZA=="
)

// The server may not speak to any other: no recursion, no notifications, no telemetry.
const bindConfig = `
options {
	directory "%[1]s"; pid-file none; session-keyfile "%[1]s/session.key"; managed-keys-directory "%[1]s";
	listen-on port %[2]d { 127.0.0.1; }; listen-on-v6 { none; };
	recursion no; notify no; dnssec-validation no; trust-anchor-telemetry no; request-ixfr no;
};
controls { };
key "follow" { algorithm hmac-sha256; secret "` + secret + `"; };
key "reader" { algorithm hmac-sha256; secret "` + secret + `"; };
zone "db.example.net" {
	type primary; file "%[1]s/db.zone";
	update-policy { grant follow subdomain db.example.net A AAAA CNAME TXT; };
};
`

const zoneFile = `$TTL 300
@ SOA ns hostmaster 1 3600 600 86400 30
@ NS ns
ns A 127.0.0.1
shop A 10.0.0.9
www A 10.0.0.80
mail MX 10 ns
* TXT "v=spf1 -all"
`

// bind starts a real BIND for the zone db.example.net on loopback, and returns a good config for it.
func bind(t *testing.T) *Config {
	t.Helper()
	if testing.Short() {
		t.Skip("needs BIND")
	}
	tools, err := testenv.FindTools(t.Context(), "bind9", func(s string) { t.Log(s) }, "bind9")
	if err != nil {
		t.Skip("no BIND for this machine: ", err)
	}
	named, err := tools.Path("named")
	require.NoError(t, err)
	dir := t.TempDir()
	port, err := freeport.Reserve("127.0.0.1")
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "named.conf"), fmt.Appendf(nil, bindConfig, dir, port), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "db.zone"), []byte(zoneFile), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "secret"), []byte(secret+"\n"), 0o600))

	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
	var log strings.Builder
	cmd := exec.CommandContext(ctx, named, "-g", "-n", "1", "-c", filepath.Join(dir, "named.conf"))
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), tools.Env...), &log, &log
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		cancel()
		_ = cmd.Wait() // it was killed
		if t.Failed() {
			t.Log(log.String())
		}
	})
	c := &Config{
		Server: fmt.Sprintf("127.0.0.1:%d", port), Zone: "db.example.net",
		Key:      Key{Name: "follow", Secret: config.Secret{File: filepath.Join(dir, "secret")}},
		Products: map[string]record.Names{"shop": {Writer: "shop.db.example.net", Readers: "shop-ro.db.example.net"}},
	}
	require.Eventually(t, func() bool {
		question := new(dns.Msg)
		question.SetQuestion("www.db.example.net.", dns.TypeA)
		answer, err := dns.Exchange(question, c.Server)
		return err == nil && len(answer.Answer) == 1
	}, 30*time.Second, 50*time.Millisecond, "BIND answers")
	return c
}
