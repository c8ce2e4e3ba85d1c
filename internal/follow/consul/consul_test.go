package consul

import (
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/publish"
)

// store answers as the agent of Consul 1.7.3 did: 404 for a prefix without keys, and a transaction of which one operation
// fails changes nothing and gives 409. A token without rights sees no keys, and its transactions fail like that too.
type store struct {
	t      *testing.T
	mu     sync.Mutex
	pairs  map[string]kvPair
	index  uint64
	writes int
	reads  int
	// written has the first key of each transaction that was done, and denied begins the keys that the token may not write.
	written []string
	denied  string
	// before is called once, with the first transaction.
	before func()
}

func (s *store) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("X-Consul-Token") != "let me in" {
		if r.Method == http.MethodGet {
			w.WriteHeader(http.StatusNotFound)
			return
		}
		w.WriteHeader(http.StatusConflict)
		fmt.Fprint(w, `{"Results": null, "Errors": [{"OpIndex": 0, "What": "Permission denied"}, {"OpIndex": 1, "What": "Permission denied"}]}`)
		return
	}
	if r.Method == http.MethodGet {
		s.list(w, strings.TrimPrefix(r.URL.Path, "/v1/kv/"))
		return
	}
	assert.Equal(s.t, "PUT /v1/txn", r.Method+" "+r.URL.Path)
	var operations []map[string]txnOp
	assert.NoError(s.t, json.NewDecoder(r.Body).Decode(&operations))
	assert.LessOrEqual(s.t, len(operations), 64)
	if before := s.before; before != nil {
		s.before = nil
		before()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, o := range operations {
		if s.denied != "" && strings.HasPrefix(o["KV"].Key, s.denied) {
			w.WriteHeader(http.StatusConflict)
			fmt.Fprintf(w, `{"Results": null, "Errors": [{"OpIndex": %d, "What": "Permission denied"}]}`, i)
			return
		}
		if o["KV"].Verb == "cas" && s.pairs[o["KV"].Key].ModifyIndex != o["KV"].Index {
			w.WriteHeader(http.StatusConflict)
			fmt.Fprintf(w, `{"Results": null, "Errors": [{"OpIndex": %d, "What": "failed to set key %q, index is stale"}]}`, i, o["KV"].Key)
			return
		}
	}
	s.index++
	s.writes++
	s.written = append(s.written, operations[0]["KV"].Key)
	for _, o := range operations {
		kv := o["KV"]
		s.pairs[kv.Key] = kvPair{Key: kv.Key, Value: kv.Value, Flags: kv.Flags, ModifyIndex: s.index}
	}
	fmt.Fprint(w, `{"Results": [], "Errors": null}`)
}

func (s *store) list(w http.ResponseWriter, prefix string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reads++
	var found []kvPair
	for key, p := range s.pairs {
		if strings.HasPrefix(key, prefix) {
			found = append(found, p)
		}
	}
	if found == nil {
		w.WriteHeader(http.StatusNotFound)
		return
	}
	assert.NoError(s.t, json.NewEncoder(w).Encode(found))
}

// has returns all keys with their values.
func (s *store) has() map[string]string {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := map[string]string{}
	for key, p := range s.pairs {
		out[key] = string(p.Value)
	}
	return out
}

// begin returns a store behind TLS, and a config for it.
func begin(t *testing.T) (*store, *Config) {
	t.Helper()
	s := &store{t: t, pairs: map[string]kvPair{"mysql/masters": {Key: "mysql/masters", Value: []byte("another's")}}}
	server := httptest.NewTLSServer(s)
	t.Cleanup(server.Close)
	ca, token := filepath.Join(t.TempDir(), "ca.pem"), filepath.Join(t.TempDir(), "token")
	require.NoError(t, os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600))
	require.NoError(t, os.WriteFile(token, []byte("let me in\n"), 0o600))
	return s, &Config{URL: server.URL, CA: ca, Token: config.Secret{File: token}}
}

func document(version, epoch uint64, writer string) *publish.Document {
	d := &publish.Document{Version: version, Products: map[string]publish.Product{"lost": {Epoch: 3}, "shop": {Epoch: epoch}}}
	if writer != "" {
		d.Products["shop"] = publish.Product{Epoch: epoch, Writer: &publish.Server{Host: writer, Port: 3306}}
	}
	return d
}

func TestConsulKeysMatchOrchestratorLayout(t *testing.T) {
	s, c := begin(t)
	changes, err := c.Sync(t.Context(), document(1, 1, "10.0.0.1"), true)
	require.NoError(t, err)
	assert.Equal(t, []string{"mysql/master/shop is 10.0.0.1:3306, epoch 1"}, changes)
	assert.Len(t, s.has(), 1, "nothing was changed yet")
	_, err = c.Sync(t.Context(), document(1, 1, "10.0.0.1"), false)
	require.NoError(t, err)
	assert.Equal(t, map[string]string{
		"mysql/master/shop": "10.0.0.1:3306", "mysql/master/shop/hostname": "10.0.0.1", "mysql/master/shop/port": "3306",
		"mysql/master/shop/ipv4": "10.0.0.1", "mysql/master/shop/ipv6": "", "mysql/master/shop/epoch": "1", "mysql/masters": "another's",
	}, s.has())

	for _, same := range []*publish.Document{document(1, 1, "10.0.0.1"), document(2, 1, "10.0.0.1"), document(3, 1, "")} {
		changes, err = c.Sync(t.Context(), same, false)
		require.NoError(t, err)
		assert.Empty(t, changes)
	}
	assert.Equal(t, 1, s.writes)
	_, err = c.Sync(t.Context(), document(4, 2, "fd00::2"), false)
	require.NoError(t, err)
	now := s.has()
	assert.Equal(t, []string{"[fd00::2]:3306", "", "fd00::2", "2"},
		[]string{now["mysql/master/shop"], now["mysql/master/shop/ipv4"], now["mysql/master/shop/ipv6"], now["mysql/master/shop/epoch"]})

	_, err = c.Sync(t.Context(), document(3, 1, "10.0.0.1"), false)
	require.ErrorContains(t, err, "mysql/master/shop is from epoch 2, and this config is from epoch 1")
	changes, err = c.Sync(t.Context(), document(3, 2, "10.0.0.2"), false)
	require.NoError(t, err, "an address changed without a promotion, and this config does not know of it yet")
	assert.Empty(t, changes)
}

func TestNewerConfigWinsWhenTwoFollowersWriteConsul(t *testing.T) {
	s, c := begin(t)
	for _, epoch := range []uint64{1, 11} { // without keys, and with some
		s.before = func() {
			_, err := c.Sync(t.Context(), document(epoch+1, epoch+1, "10.0.0.2"), false)
			assert.NoError(t, err)
		}
		_, err := c.Sync(t.Context(), document(epoch, epoch, "10.0.0.1"), false)
		require.ErrorContains(t, err, fmt.Sprintf("is from epoch %d", epoch+1))
		assert.Equal(t, "10.0.0.2:3306", s.has()["mysql/master/shop"])
	}
}

// fleet has 200 products in one epoch.
func fleet(epoch uint64) *publish.Document {
	d := &publish.Document{Version: epoch, Products: map[string]publish.Product{}}
	for i := range 200 {
		d.Products[fmt.Sprintf("p%03d", i)] = document(epoch, epoch, fmt.Sprint("10.0.0.", epoch)).Products["shop"]
	}
	return d
}

func TestSyncOfManyProductsNeedsFewRequests(t *testing.T) {
	s, c := begin(t)
	changes, err := c.Sync(t.Context(), fleet(1), false)
	require.NoError(t, err)
	assert.Len(t, changes, 200)
	assert.Equal(t, [2]int{1, 20}, [2]int{s.reads, s.writes})

	s.reads = 0
	s.before = func() {
		_, err := c.Sync(t.Context(), fleet(2), false)
		assert.NoError(t, err)
	}
	changes, err = c.Sync(t.Context(), fleet(2), false)
	require.NoError(t, err)
	assert.Empty(t, changes, "another follower was faster")
	assert.Equal(t, 3, s.reads, "one for each follower, and one after the refusal")
}

func TestSyncWritesChangedWriterFirst(t *testing.T) {
	s, c := begin(t)
	last := map[string]publish.Product{"p199": fleet(1).Products["p199"]}
	_, err := c.Sync(t.Context(), &publish.Document{Version: 1, Products: last}, false)
	require.NoError(t, err)
	_, err = c.Sync(t.Context(), fleet(2), false)
	require.NoError(t, err)
	assert.Equal(t, []string{"mysql/master/p199", "mysql/master/p199", "mysql/master/p000"}, s.written[:3])

	changes, err := c.Move(t.Context(), fleet(3), []string{"p100", "another"})
	require.NoError(t, err)
	assert.Equal(t, []string{"mysql/master/p100 is 10.0.0.3:3306, epoch 3"}, changes)
}

func TestProductDeniedByConsulACLDoesNotBlockOthers(t *testing.T) {
	s, c := begin(t)
	s.denied = "mysql/master/p005"
	changes, err := c.Sync(t.Context(), fleet(1), false)
	require.ErrorContains(t, err, "product p005: the transaction is refused")
	assert.Len(t, changes, 199)
}

func TestConsulErrorsNameTheCause(t *testing.T) {
	_, c := begin(t)
	c.Token = config.Secret{}
	_, err := c.Sync(t.Context(), document(1, 1, "10.0.0.1"), false)
	require.ErrorContains(t, err, `409 Conflict: Permission denied; a token must have write access to the key_prefix "mysql/master"`)
	for want, c := range map[string]Config{
		"":      {URL: "http://127.0.0.1:8500"},
		"url":   {URL: "127.0.0.1:8500"},
		"ca":    {URL: "http://127.0.0.1:8500", CA: "/ca.pem"},
		"token": {URL: "http://127.0.0.1:8500", Token: config.Secret{File: "a", Env: "b"}},
	} {
		key, why := c.Check()
		assert.Equal(t, want, key, why)
	}
}

func TestKeysFollowTheHigherTermWhateverItsEpoch(t *testing.T) {
	now := map[string]kvPair{}
	write := func(host string, epoch uint64, term int64) error {
		p := publish.Product{Epoch: epoch, Writer: &publish.Server{Host: host, Port: 1}, Site: &publish.Site{Term: term, Leads: true}}
		_, operations, err := planProduct("shop", p, 1, nil, now)
		for _, o := range operations {
			now[o.Key] = kvPair{Value: o.Value, Flags: o.Flags}
		}
		return err
	}
	require.NoError(t, write("10.1.0.1", 9, 0))
	require.NoError(t, write("10.2.0.1", 2, 1))
	assert.ErrorContains(t, write("10.1.0.2", 10, 0), "term 1")
	assert.Equal(t, "10.2.0.1:1", string(now["shop"].Value))
}
