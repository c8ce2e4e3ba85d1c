package rfc2136

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/follow/record"
	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/publish"
)

func document(version, epoch uint64, writer string, readers ...string) *publish.Document {
	p := publish.Product{Epoch: epoch, Writer: &publish.Server{Host: writer, Port: 3306}}
	for _, host := range readers {
		p.Readers = append(p.Readers, publish.Server{Host: host, Port: 3306})
	}
	return &publish.Document{Version: version, Products: map[string]publish.Product{"shop": p}}
}

// ask is any resolver's question. It returns the records as "TYPE TTL VALUE".
func ask(t *testing.T, c *Config, name string, of uint16) (values []string) {
	t.Helper()
	question := new(dns.Msg)
	question.SetQuestion(name+".", of)
	answer, err := dns.Exchange(question, c.Server)
	require.NoError(t, err)
	for _, rr := range answer.Answer {
		fields := strings.SplitN(rr.String(), "\t", 5)
		values = append(values, fields[3]+" "+fields[1]+" "+fields[4])
	}
	slices.Sort(values)
	return values
}

func TestDNSRecordsFollowWriterAndReaders(t *testing.T) {
	c := bind(t)
	sync := func(d *publish.Document, dry bool) []string {
		t.Helper()
		changes, err := c.Sync(t.Context(), d, dry)
		require.NoError(t, err)
		return changes
	}
	first := document(1, 1, "db1.example.net", "10.0.0.2", "fd00::3", "10.0.0.4")
	planned := sync(first, true)
	assert.Equal(t, []string{"A 300 10.0.0.9"}, ask(t, c, "shop.db.example.net", dns.TypeA), "nothing was changed yet")
	assert.Equal(t, []string{
		"shop.db.example.net CNAME db1.example.net, TTL 5s",
		"shop-ro.db.example.net A 10.0.0.2 10.0.0.4, TTL 5s", "shop-ro.db.example.net AAAA fd00::3, TTL 5s",
		"shop.db.example.net A removed",
	}, planned)
	assert.Equal(t, planned, sync(first, false))
	assert.Equal(t, []string{"CNAME 5 db1.example.net."}, ask(t, c, "shop.db.example.net", dns.TypeA))
	assert.Equal(t, []string{"A 5 10.0.0.2", "A 5 10.0.0.4"}, ask(t, c, "shop-ro.db.example.net", dns.TypeA))
	assert.Equal(t, []string{"AAAA 5 fd00::3"}, ask(t, c, "shop-ro.db.example.net", dns.TypeAAAA))
	assert.Empty(t, sync(first, false), "all is as it should be")

	assert.Equal(t, []string{"shop.db.example.net CNAME db2.example.net, TTL 5s"},
		sync(document(2, 2, "db2.example.net", "fd00::3", "10.0.0.4", "10.0.0.2"), false), "only the difference")
	assert.Equal(t, []string{"shop.db.example.net is from epoch 3"},
		sync(document(3, 3, "db2.example.net", "10.0.0.2", "10.0.0.4", "fd00::3"), false))
	_, err := c.Sync(t.Context(), first, false)
	require.ErrorContains(t, err, "the records are from epoch 3, and this config is from epoch 1")

	assert.Equal(t, []string{
		"shop.db.example.net A 10.0.0.3, TTL 5s", "shop-ro.db.example.net A 10.0.0.3, TTL 5s",
		"shop.db.example.net CNAME removed", "shop-ro.db.example.net AAAA removed",
	}, sync(document(4, 4, "10.0.0.3"), false), "without readers their name leads to the writer")
	assert.Equal(t, []string{"A 5 10.0.0.3"}, ask(t, c, "shop.db.example.net", dns.TypeA))
	assert.Equal(t, []string{"A 300 10.0.0.80"}, ask(t, c, "www.db.example.net", dns.TypeA), "no name of ours")
}

// TestNewerConfigWinsWhenTwoFollowersUpdateDNS lets another follower write between the question and the update of the first.
func TestNewerConfigWinsWhenTwoFollowersUpdateDNS(t *testing.T) {
	c := bind(t)
	for _, epoch := range []uint64{1, 11} { // without a stamp in the zone, and with one
		slow, err := c.dial(t.Context())
		require.NoError(t, err)
		late := overtaken{session: slow, meanwhile: func() {
			_, err := c.Sync(t.Context(), document(epoch+1, epoch+1, "new.example.net"), false)
			require.NoError(t, err)
		}}
		job := record.Job{Zone: &late, Document: document(epoch, epoch, "old.example.net"), Products: c.Products, Lookup: record.SystemLookup}
		_, err = new(record.Syncer).Sync(t.Context(), job, false)
		require.ErrorContains(t, err, fmt.Sprintf("the records are from epoch %d", epoch+1))
		require.NoError(t, slow.connection.Close())
		assert.Equal(t, []string{"CNAME 5 new.example.net."}, ask(t, c, "shop.db.example.net", dns.TypeCNAME))
	}
}

// overtaken is a session in which something happens before the first update.
type overtaken struct {
	*session
	meanwhile func()
}

func (o *overtaken) Change(ctx context.Context, updates []record.Update) error {
	if o.meanwhile != nil {
		o.meanwhile()
		o.meanwhile = nil
	}
	return o.session.Change(ctx, updates)
}

// counted is a session that counts its round trips.
type counted struct {
	*session
	reads, changes int
}

func (c *counted) Read(ctx context.Context, names []string) ([]record.Entry, error) {
	c.reads++
	return c.session.Read(ctx, names)
}

func (c *counted) Change(ctx context.Context, updates []record.Update) error {
	c.changes++
	return c.session.Change(ctx, updates)
}

func TestSyncOfManyProductsNeedsFewRoundTrips(t *testing.T) {
	t.Parallel()
	c := bind(t)
	c.Products = map[string]record.Names{}
	d := &publish.Document{Version: 1, Products: map[string]publish.Product{}}
	for i := range 200 {
		name := fmt.Sprintf("p%03d", i)
		c.Products[name] = record.Names{Writer: name + ".db.example.net", Readers: name + "-ro.db.example.net"}
		d.Products[name] = document(1, 1, "db1.example.net", "10.0.0.2", "10.0.0.3").Products["shop"]
	}
	s, err := c.dial(t.Context())
	require.NoError(t, err)
	defer s.connection.Close()
	zone := &counted{session: s}
	changes, err := new(record.Syncer).Sync(t.Context(), record.Job{Zone: zone, Document: d, Products: c.Products}, false)
	require.NoError(t, err)
	assert.Len(t, changes, 400)
	assert.Equal(t, [2]int{10, 10}, [2]int{zone.reads, zone.changes})
	assert.Equal(t, []string{"A 5 10.0.0.2", "A 5 10.0.0.3"}, ask(t, c, "p199-ro.db.example.net", dns.TypeA))

	d.Version, d.Products["p199"] = 2, document(2, 2, "db2.example.net", "10.0.0.2", "10.0.0.3").Products["shop"]
	changes, err = c.Move(t.Context(), d, []string{"p199", "another"})
	require.NoError(t, err)
	assert.Equal(t, []string{"p199.db.example.net CNAME db2.example.net, TTL 5s"}, changes)
	assert.Equal(t, []string{"CNAME 5 db2.example.net."}, ask(t, c, "p199.db.example.net", dns.TypeCNAME))
	changes, err = c.Sync(t.Context(), d, false)
	require.NoError(t, err)
	assert.Empty(t, changes)
}

func TestSyncStopsWaitingForDNSServerWhenContextEnds(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer listener.Close()
	t.Setenv("TSIG_SECRET", secret)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go func() {
		if conn, err := listener.Accept(); err == nil {
			defer conn.Close()
			_, _ = conn.Read(make([]byte, 1))
			cancel()
			_, _ = io.Copy(io.Discard, conn)
		}
	}()
	c := Config{Server: listener.Addr().String(), Zone: "db.example.net", Products: names("shop.db.example.net"),
		Key: Key{Name: "follow", Secret: config.Secret{Env: "TSIG_SECRET"}}}
	_, err = c.Sync(ctx, document(1, 1, "db1.example.net"), false)
	require.ErrorIs(t, err, context.Canceled)
}

func TestDNSRefusalErrorGivesAdvice(t *testing.T) {
	c := bind(t)
	wrong := filepath.Join(t.TempDir(), "secret")
	require.NoError(t, os.WriteFile(wrong, []byte(other), 0o600))
	for name, row := range map[string]struct {
		change func(*Config)
		want   string
	}{
		"another secret": {func(c *Config) { c.Key.Secret = config.Secret{File: wrong} },
			"refuses with BADSIG: its key follow has another secret"},
		"an unknown key": {func(c *Config) { c.Key.Name = "fellow" }, "refuses with BADKEY: it knows no key fellow with hmac-sha256."},
		"a lesser key":   {func(c *Config) { c.Key.Name = "reader" }, "refuses with REFUSED: the key reader may not do this"},
		"another zone":   {func(c *Config) { c.Zone = "example.net" }, "refuses with NOTAUTH: it is not the primary server of example.net"},
		"a foreign name": {func(c *Config) { c.Products = names("shop.example.org") }, "refuses with REFUSED"},
		"a name with more": {func(c *Config) { c.Products = names("mail.db.example.net") },
			"mail.db.example.net does not become a CNAME of db1.example.net."},
	} {
		t.Run(name, func(t *testing.T) {
			c := *c
			row.change(&c)
			_, err := c.Sync(t.Context(), document(1, 1, "db1.example.net"), false)
			require.ErrorContains(t, err, row.want)
			assert.NotContains(t, err.Error(), other)
		})
	}
	t.Run("a slow clock", func(t *testing.T) {
		s, err := c.dial(t.Context())
		require.NoError(t, err)
		defer s.connection.Close()
		s.now = func() time.Time { return time.Now().Add(-time.Hour) }
		_, err = s.Read(t.Context(), []string{"shop.db.example.net."})
		require.ErrorContains(t, err, "refuses with BADTIME: the clocks differ (the server's is ")
	})
}

func names(writer string) map[string]record.Names {
	return map[string]record.Names{"shop": {Writer: writer}}
}

func TestCheckRejectsInvalidDNSSettings(t *testing.T) {
	good := Config{Server: "10.0.0.53", Zone: "db.example.net.", Key: Key{Name: "follow", Secret: config.Secret{Env: "X"}},
		Products: names("shop.db.example.net")}
	_, why := good.Check()
	require.Empty(t, why)
	assert.Equal(t, "10.0.0.53:53", good.address())
	assert.Equal(t, "[fd00::53]:53", (&Config{Server: "fd00::53"}).address())
	for want, change := range map[string]func(*Config){
		"server":                 func(c *Config) { c.Server = "" },
		"zone":                   func(c *Config) { c.Zone = "" },
		"ttl":                    func(c *Config) { c.TTL = 100 * time.Millisecond },
		"key.name":               func(c *Config) { c.Key.Name = "" },
		"key.algorithm":          func(c *Config) { c.Key.Algorithm = "hmac-md5" },
		"key.secret":             func(c *Config) { c.Key.Secret = config.Secret{} },
		"products":               func(c *Config) { c.Products = nil },
		"products.shop.writer":   func(c *Config) { c.Products = names("shop.example.org") },
		"products.shop":          func(c *Config) { c.Products = names("") },
		"products.search.writer": func(c *Config) { c.Products = map[string]record.Names{"search": {Writer: "a b.db.example.net"}} },
	} {
		c := good
		change(&c)
		key, why := c.Check()
		assert.Equal(t, want, key, why)
		assert.NotEmpty(t, why, want)
	}
}
