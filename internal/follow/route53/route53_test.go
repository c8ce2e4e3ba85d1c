package route53

import (
	"fmt"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/follow/record"
	"github.com/failoverd/failoverd/internal/publish"
)

// begin returns a config for a service on loopback, and makes sure that nothing else is asked.
func begin(t *testing.T) (*service, *Config) {
	t.Helper()
	s := newService(t)
	s.put(rrset{Name: "shop.example.net.", Type: "A", TTL: 300, Records: []value{{"10.0.0.9"}}},
		rrset{Name: "weighted.example.net.", Type: "A", TTL: 60, SetIdentifier: "one", Records: []value{{"10.0.0.8"}}},
		rrset{Name: "mail.example.net.", Type: "MX", TTL: 300, Records: []value{{"10 mx.example."}}})
	server := httptest.NewServer(s)
	t.Cleanup(server.Close)
	for name, value := range map[string]string{
		"AWS_ENDPOINT_URL_ROUTE_53": server.URL, "AWS_ACCESS_KEY_ID": "AKTEST", "AWS_SECRET_ACCESS_KEY": "secret", "AWS_SESSION_TOKEN": "",
		"AWS_REGION": "", "AWS_PROFILE": "",
		"AWS_EC2_METADATA_DISABLED": "true", "AWS_CONFIG_FILE": "/dev/null", "AWS_SHARED_CREDENTIALS_FILE": "/dev/null",
	} {
		t.Setenv(name, value)
	}
	c := &Config{Zone: "Z123", Products: map[string]record.Names{"shop": {Writer: "shop.example.net", Readers: "shop-ro.example.net"}}}
	_, err := c.job(t.Context(), nil)
	require.NoError(t, err)
	require.Equal(t, server.URL, aws.ToString(c.zone.client.Options().BaseEndpoint))
	return s, c
}

func document(epoch uint64, writer string, readers ...string) *publish.Document {
	p := publish.Product{Epoch: epoch, Writer: &publish.Server{Host: writer, Port: 3306}}
	for _, host := range readers {
		p.Readers = append(p.Readers, publish.Server{Host: host, Port: 3306})
	}
	return &publish.Document{Version: epoch, Products: map[string]publish.Product{"shop": p}}
}

func TestRoute53RecordsFollowWriterAndReaders(t *testing.T) {
	s, c := begin(t)
	sync := func(d *publish.Document) []string {
		t.Helper()
		changes, err := c.Sync(t.Context(), d, false)
		require.NoError(t, err)
		return changes
	}
	assert.Equal(t, []string{
		"shop.example.net CNAME db1.example.net, TTL 5s", "shop-ro.example.net A 10.0.0.2 10.0.0.3, TTL 5s", "shop.example.net A removed",
	}, sync(document(1, "db1.example.net", "10.0.0.3", "10.0.0.2")))
	assert.Equal(t, []string{"CNAME 5 [{db1.example.net.}]"}, s.has("shop.example.net."))
	assert.Equal(t, []string{`TXT 5 [{"failoverd epoch=1 version=1"}]`}, s.has("_failoverd.shop.example.net."))
	assert.Empty(t, sync(document(1, "db1.example.net", "10.0.0.2", "10.0.0.3")))
	assert.Equal(t, []string{"shop.example.net CNAME db2.example.net, TTL 5s"}, sync(document(2, "db2.example.net", "10.0.0.2", "10.0.0.3")))
	_, err := c.Sync(t.Context(), document(1, "db1.example.net"), false)
	require.ErrorContains(t, err, "the records are from epoch 2")
	assert.Equal(t, []string{"MX 300 [{10 mx.example.}]"}, s.has("mail.example.net."))
}

func TestNewerConfigWinsWhenTwoFollowersUpdateRoute53(t *testing.T) {
	s, c := begin(t)
	for _, epoch := range []uint64{1, 11} { // without a stamp in the zone, and with one
		s.before = func() {
			_, err := s.follower(c.Products).Sync(t.Context(), document(epoch+1, "new.example.net"), false)
			assert.NoError(t, err)
		}
		_, err := c.Sync(t.Context(), document(epoch, "old.example.net"), false)
		require.ErrorContains(t, err, fmt.Sprintf("the records are from epoch %d", epoch+1))
		assert.Equal(t, []string{"CNAME 5 [{new.example.net.}]"}, s.has("shop.example.net."))
	}
}

func TestSyncReportsRecordsThatItCannotChange(t *testing.T) {
	_, c := begin(t)
	for name, want := range map[string]string{
		"weighted.example.net": "weighted.example.net is an alias or has a routing policy",
		"mail.example.net":     "InvalidChangeBatch: CREATE mail.example.net. CNAME",
	} {
		c.Products = map[string]record.Names{"shop": {Writer: name}}
		_, err := c.Sync(t.Context(), document(1, "db1.example.net"), false)
		require.ErrorContains(t, err, want)
	}
	for want, c := range map[string]Config{
		"zone":     {Zone: "example.net", Products: c.Products},
		"ttl":      {Zone: "Z123", TTL: time.Millisecond, Products: c.Products},
		"products": {Zone: "Z123"},
		"":         {Zone: "Z123", Products: c.Products},
	} {
		key, why := c.Check()
		assert.Equal(t, want, key, why)
	}
}
