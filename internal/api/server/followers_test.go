package server_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/follow/wire"
	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/internal/test/apitest"
)

// newsroom is a watcher that publishes the shop's epochs.
type newsroom struct {
	*apitest.Backend
	t    *testing.T
	url  string
	feed *publish.Feed
	key  publish.PrivateKey
	head *publish.Head
}

func newNewsroom(t *testing.T) *newsroom {
	t.Helper()
	key, err := publish.GenerateKey()
	require.NoError(t, err)
	n := &newsroom{Backend: apitest.New(), t: t, feed: publish.NewFeed(), key: key}
	n.AddShop("shop")
	handler := apitest.NewHandler(n.Backend, apitest.Options{Feed: n.feed, Now: n.Now})
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	n.url = server.URL
	return n
}

func (n *newsroom) publish(epoch uint64) {
	n.t.Helper()
	writer := &publish.Server{Host: "db1", Port: 3306}
	zone := fmt.Sprintf("z%d", n.Clock.Unix()) // so that it is a new version with the same epoch, too
	head, err := publish.Render(n.head, publish.Input{Zones: []string{zone},
		Products: map[string]publish.Product{"shop": {Epoch: epoch, State: "healthy", Writer: writer}}}, n.key, n.Clock)
	require.NoError(n.t, err)
	n.head = head
	require.True(n.t, n.feed.Set(head))
	n.followers() // a web server asks again as soon as it has a new one
}

func (n *newsroom) report(r wire.Report) {
	n.t.Helper()
	data, err := json.Marshal(r)
	require.NoError(n.t, err)
	into[api.Ack](n.t, "POST", n.url+wire.ReportPath, string(data))
}

func (n *newsroom) followers() api.Followers {
	n.t.Helper()
	return into[api.Followers](n.t, "GET", n.url+wire.ReportPath, "")
}

func (n *newsroom) pass(d time.Duration) { n.Clock = n.Clock.Add(d) }

func on(id string, version, epoch uint64) wire.Report {
	return wire.Report{ID: id, Machine: "host-" + id, Targets: []string{"/etc/shop.json"}, Version: version,
		Epochs: map[string]uint64{"shop": epoch, "blog": 9}}
}

func TestFollowersListPutsOutdatedWebServersFirst(t *testing.T) {
	n := newNewsroom(t)
	assert.Empty(t, n.followers().Followers)
	_, metrics := request(t, "GET", n.url+"/metrics", "")
	assert.NotContains(t, metrics, "failoverd_followers", "nothing is known of them")

	n.publish(1)
	n.report(on("a", 1, 1))
	failed := on("b", 1, 1)
	n.report(failed)
	assert.True(t, n.followers().Followers[0].BehindSince.IsZero())
	n.pass(time.Second)
	n.publish(2)
	since := n.Clock
	n.report(on("a", 2, 2))
	n.pass(10 * time.Second)
	n.publish(2) // another version, the same epoch
	n.report(on("a", 3, 2))
	failed.Reload = &wire.Reload{Target: "/etc/shop.json", Version: 3, AgeMs: 400, TookMs: 70, Error: "exit status 1"}
	n.report(failed)

	n.pass(45 * time.Second)
	got := n.followers()
	assert.EqualValues(t, 3, got.Version)
	require.Len(t, got.Followers, 2)
	b, a := got.Followers[0], got.Followers[1]
	assert.Equal(t, "host-b", b.Machine)
	assert.Equal(t, since, b.BehindSince, "since the first version that it lacks")
	assert.Equal(t, &api.Reload{Target: "/etc/shop.json", Version: 3, At: since.Add(9600 * time.Millisecond), TookMs: 70,
		Error: "exit status 1"}, b.Reload)
	assert.False(t, b.Runs("shop", 2))
	assert.True(t, a.Runs("shop", 2))
	assert.True(t, a.BehindSince.IsZero())
	assert.EqualValues(t, 45_000, a.SilentMs)
	assert.False(t, a.Away)
	one := into[api.Followers](t, "GET", n.url+wire.ReportPath+"?product=shop", "")
	assert.Equal(t, map[string]uint64{"shop": 2}, one.Followers[1].Epochs)

	_, metrics = request(t, "GET", n.url+"/metrics", "")
	assert.Contains(t, metrics, "failoverd_followers 2\n")
	assert.Contains(t, metrics, "failoverd_followers_behind 0\n", "it has a minute")
	n.pass(16 * time.Second)
	_, metrics = request(t, "GET", n.url+"/metrics", "")
	assert.Contains(t, metrics, "failoverd_followers_behind 1\n")
	assert.True(t, n.followers().Followers[1].Away)

	failed.Leaving = true
	n.report(failed)
	assert.Len(t, n.followers().Followers, 1, "who was stopped in good order is not waited for")
	n.pass(2 * time.Hour)
	assert.Empty(t, n.followers().Followers)
}

// What a follower asks for and what it reports are two views of one.
func TestWebServerThatRejectsConfigIsListedOnce(t *testing.T) {
	n := newNewsroom(t)
	n.publish(1)
	r := on("a", 1, 1)
	n.report(r)
	n.publish(2)
	r.Refused = "no trusted key signed it"
	for range 4 {
		request(t, "GET", n.url+"/v1/config?after=1&wait=1ms", "", wire.IDHeader, "a")
		request(t, "GET", n.url+"/v1/config?after=0&wait=1ms", "") // of the first release
		n.report(r)
		n.pass(21 * time.Second)
	}
	got := n.followers().Followers
	require.Len(t, got, 2)
	byID := map[string]api.Follower{got[0].ID: got[0], got[1].ID: got[1]}
	assert.True(t, byID["a"].Refusing)
	assert.Equal(t, "no trusted key signed it", byID["a"].Refused)
	assert.True(t, byID[""].Refusing)
	assert.Len(t, into[api.Status](t, "GET", n.url+"/v1/status", "").Refusing, 2)
}

func TestOversizedWebServerReportsAreTruncatedOrRefused(t *testing.T) {
	n := newNewsroom(t)
	r := on("a", 1, 1)
	r.Reload = &wire.Reload{Error: strings.Repeat("x", 100_000)}
	n.report(r)
	assert.Less(t, len(n.followers().Followers[0].Reload.Error), 1100)
	refusal(t, "POST", n.url+wire.ReportPath, `{"id": "`+strings.Repeat("x", 300_000)+`"}`, http.StatusBadRequest)
	refusal(t, "POST", n.url+wire.ReportPath, `{}`, http.StatusBadRequest)
}

// BenchmarkReport is what a web server's report costs the leader, and the web server too.
func BenchmarkReport(b *testing.B) {
	serverTLS, clients := certificates(b)
	addr := serveTLS(b, serverTLS, apitest.NewHandler(apitest.New(), apitest.Options{Feed: publish.NewFeed()}))
	client := http.Client{Transport: &http.Transport{TLSClientConfig: clients["follower"]}}
	r := on("a", 1, 1)
	for i := range 200 {
		r.Epochs[fmt.Sprintf("product-%d", i)] = 7
	}
	data, err := json.Marshal(r)
	require.NoError(b, err)
	for b.Loop() {
		response, err := client.Post("https://"+addr+wire.ReportPath, "application/json", strings.NewReader(string(data)))
		require.NoError(b, err)
		_, err = io.Copy(io.Discard, response.Body)
		require.NoError(b, err)
		require.NoError(b, response.Body.Close())
		require.Equal(b, http.StatusOK, response.StatusCode)
	}
}

// TestWebServerIsBehindOnlyForProductsItFollows: a promotion of another product is none of its business.
func TestWebServerIsBehindOnlyForProductsItFollows(t *testing.T) {
	n := newNewsroom(t)
	n.feed.SignWith(n.key)
	n.publish(1)
	shop := on("a", 1, 1)
	shop.Products = []string{"shop"}
	blog := on("b", 1, 1)
	blog.Products = []string{"blog"}
	n.pass(time.Minute)
	n.publish(2)
	n.report(shop)
	n.report(blog)
	found := n.followers().Followers
	require.Len(t, found, 2)
	assert.Equal(t, "a", found[0].ID)
	assert.False(t, found[0].BehindSince.IsZero())
	assert.True(t, found[1].BehindSince.IsZero(), "its own product is as it was")
	asked := into[api.Followers](t, "GET", n.url+wire.ReportPath+"?product=shop", "")
	require.Len(t, asked.Followers, 1, "the other does not wait for this product")
	assert.Equal(t, []string{"shop"}, asked.Followers[0].Products)
}
