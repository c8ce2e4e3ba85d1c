package main

import (
	"bytes"
	"crypto/ed25519"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/pki"
)

// An authority ends, too, and a certificate that outlives it is worth nothing.
func TestPrintedInstructionsReplaceExpiringCA(t *testing.T) {
	t.Chdir(t.TempDir())
	now := time.Now()
	do := func(line string) string {
		var out, errs bytes.Buffer
		code := run(t.Context(), cli.Streams{Out: &out, Err: &errs, Env: func(string) string { return "" }, Now: func() time.Time { return now }},
			strings.Fields(line))
		require.Equal(t, cli.ExitDone, code, "%s: %s", line, &errs)
		return out.String()
	}
	do("tls ca")
	do("tls cert --role watcher --name w1 --host 127.0.0.1")
	assert.NotContains(t, do("tls renew"), "The CA itself")
	now = now.AddDate(9, 1, 0)
	said := do("tls renew")
	assert.Contains(t, said, "The CA itself expires on")

	var steps []string
	for line := range strings.Lines(said) {
		if _, step, isStep := strings.Cut(line, ". "); isStep && strings.HasPrefix(line, "  ") {
			steps = append(steps, strings.TrimSpace(step))
		}
	}
	require.Len(t, steps, 4)
	do(strings.TrimPrefix(steps[0], "failoverd "))
	require.NoError(t, exec.Command("sh", "-c", steps[1]).Run())
	_, _, err := pki.LoadTLS("both.crt", "w1.crt", "w1.key")
	require.NoError(t, err)
	do(strings.TrimPrefix(steps[2], "failoverd "))
	_, _, err = pki.LoadTLS("both.crt", "w1.crt", "w1.key")
	require.NoError(t, err)
	require.NoError(t, exec.Command("sh", "-c", steps[3]).Run())
	_, _, err = pki.LoadTLS("ca.crt", "w1.crt", "w1.key")
	require.NoError(t, err)
	do("tls renew")
}

func TestTLSRenewKeepsHostCertificateAutoRenewable(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, pki.CreateCA("ca.crt", "ca.key"))
	require.NoError(t, pki.CreateIssuer("ca.crt", "ca.key", "issuer.crt", "issuer.key"))
	require.NoError(t, pki.Issue("ca.crt", "ca.key", "root.crt", "root.key", pki.Request{Role: pki.RoleOperator, Name: "root"}))
	issuer, err := pki.LoadIssuer("ca.crt", "issuer.crt", "issuer.key")
	require.NoError(t, err)
	public, _, err := ed25519.GenerateKey(nil)
	require.NoError(t, err)
	chain, err := issuer.Sign(public, pki.Request{Role: pki.RoleGuard, Name: "db1"})
	require.NoError(t, err)
	require.NoError(t, os.WriteFile("guard.crt", chain, 0o600))
	renew := func() (warnings string) {
		var out, errs bytes.Buffer
		code := run(t.Context(), cli.Streams{Out: &out, Err: &errs, Env: func(string) string { return "" }, Now: time.Now},
			[]string{"tls", "renew"})
		require.Equal(t, cli.ExitDone, code, &errs)
		assert.Contains(t, out.String(), "guard.crt")
		return errs.String()
	}

	assert.Empty(t, renew())
	assert.True(t, cli.RenewsItself(pki.Pair{Cert: "guard.crt"}))
	assert.False(t, cli.RenewsItself(pki.Pair{Cert: "root.crt"}))
	require.NoError(t, os.Remove("issuer.key"))
	assert.Contains(t, renew(), "guard.crt no longer renews itself")
}

func TestTLSIssuerCreatesIssuerButNeverReplacesIt(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, pki.CreateCA("ca.crt", "ca.key"))
	code, _, errs := alone(t, "tls", "issuer")
	require.Equal(t, cli.ExitDone, code, errs)
	key, err := os.ReadFile("issuer.key")
	require.NoError(t, err)

	code, _, errs = alone(t, "tls", "issuer")
	assert.Equal(t, cli.ExitRefused, code)
	assert.Contains(t, errs, "copy the issuer that is there")
	kept, err := os.ReadFile("issuer.key")
	require.NoError(t, err)
	assert.Equal(t, key, kept)
	_, err = pki.LoadIssuer("ca.crt", "issuer.crt", "issuer.key")
	assert.NoError(t, err)
}
