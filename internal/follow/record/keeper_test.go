package record

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/publish"
)

// picky is an empty zone that refuses every change with one name in it.
type picky struct{ refuses string }

func (picky) Read(_ context.Context, names []string) ([]Entry, error) {
	return make([]Entry, len(names)), nil
}

func (picky) Limit() Size { return Size{Sets: 100, Records: 100, Chars: 10000} }

func (p picky) Change(_ context.Context, updates []Update) error {
	if slices.ContainsFunc(updates, func(u Update) bool { return u.Add[0].Name == p.refuses }) {
		return Refusal{errors.New("refused")}
	}
	return nil
}

func TestFailingProductDoesNotBlockOtherDNSUpdates(t *testing.T) {
	p := publish.Product{Epoch: 1, Writer: &publish.Server{Host: "db1.example.net", Port: 3306}}
	d := &publish.Document{Version: 1, Products: map[string]publish.Product{"a": p, "b": p}}
	changes, err := new(Syncer).Sync(t.Context(), Job{Zone: picky{"a.x.org."}, Document: d, Lookup: lookup,
		Products: map[string]Names{"a": {Writer: "a.x.org"}, "b": {Writer: "b.x.org"}, "c": {Writer: "c.x.org"}}}, false)
	assert.Equal(t, []string{"b.x.org CNAME db1.example.net, TTL 5s"}, changes)
	require.ErrorContains(t, err, "product a: refused")
	require.ErrorContains(t, err, "product c: it is not published, and its records stay; there are: a, b")
}

func TestUpdateBatchStaysWithinSizeLimits(t *testing.T) {
	one := Update{Add: []Set{{Values: []string{"10.0.0.1", "10.0.0.2"}}}}
	updates := slices.Repeat([]Update{one}, 10)
	assert.Equal(t, 10, Size{10, 20, 200}.countFitting(updates))
	assert.Equal(t, 3, Size{3, 20, 200}.countFitting(updates))
	assert.Equal(t, 2, Size{10, 5, 200}.countFitting(updates))
	assert.Equal(t, 4, Size{10, 20, 99}.countFitting(updates))
	assert.Equal(t, 1, Size{}.countFitting(updates), "a product is never divided")
}

// Between the reading of the writer and that of the stamp, another follower wrote epoch 2, which has another writer.
func TestNewEpochRewritesWriterRecordEvenIfUnchanged(t *testing.T) {
	n := Names{Writer: "shop.x.org"}
	writer := Set{Name: "shop.x.org.", Type: A, TTL: DefaultTTL, Values: []string{"10.0.0.1"}}
	u, err := planUpdate("shop", n, []Set{writer, Stamp{Epoch: 2, Version: 2}.recordSet(n, DefaultTTL)}, []Set{writer},
		&publish.Document{Version: 3, Products: map[string]publish.Product{"shop": {Epoch: 3}}}, DefaultTTL)
	require.NoError(t, err)
	assert.Contains(t, u.Remove, writer)
	assert.Contains(t, u.Add, writer)
}

func TestEpochAndVersionRoundTripThroughTXTRecord(t *testing.T) {
	n := Names{Writer: "shop.example.net"}
	stamp := Stamp{Epoch: 7, Version: 42}
	found, set, ok := findStamp([]Set{stamp.recordSet(n, DefaultTTL)}, n)
	assert.True(t, ok)
	assert.Equal(t, stamp, found)
	assert.Equal(t, "_failoverd.shop.example.net.", set.Name)
	_, _, ok = findStamp([]Set{{Name: set.Name, Type: TXT, Values: []string{"v=spf1 -all"}}}, n)
	assert.False(t, ok, "a wildcard's")
	for other, want := range map[Stamp]bool{{Epoch: 7, Version: 41}: true, {Epoch: 6, Version: 50}: true, stamp: false} {
		stays, _ := stamp.Outranks(publish.Product{Epoch: other.Epoch}, other.Version)
		assert.Equal(t, want, stays, other)
	}
}
