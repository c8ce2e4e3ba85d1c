package binlog

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// idleMarker is a stored record that all transactions committed until At were shipped. It proves that the stored binary log is complete up
// to that time, even if its last transaction is older.
type idleMarker struct {
	Timeline uint64      `json:"timeline,omitempty"`
	At       time.Time   `json:"at"`
	GTIDs    gtidset.Set `json:"gtids"`
}

// shippedPrefix returns the key prefix of the records of how far the binary log was copied to the store. Pruning never removes them.
func shippedPrefix(product string) string { return snapshot.Prefix(product) + "shipped/" }

// idleMarkerKey returns the key of the idle marker, the record of the time up to which the current binary log is completely stored.
func idleMarkerKey(product string) string { return shippedPrefix(product) + "caught-up.json" }

// endedMarkerKey returns the key under which a timeline's last idle marker is archived once shipping moves to another timeline.
func endedMarkerKey(product string, timeline uint64) string {
	return shippedPrefix(product) + snapshot.TimelinePrefix(timeline) + "ended.json"
}

// putIdleMarker stores c, the record of the time up to which the binary log is completely stored.
func putIdleMarker(ctx context.Context, store object.Store, key string, c idleMarker) error {
	body, err := json.Marshal(c)
	if err != nil {
		return err
	}
	_, err = store.Put(ctx, key, body, object.Always)
	return err
}

// getIdleMarker reads the record of the time up to which the binary log is completely stored. It returns the zero value for a missing or
// damaged one: only the segments count then.
func getIdleMarker(ctx context.Context, store object.Store, key string) (c idleMarker, err error) {
	stored, err := store.Get(ctx, key)
	switch {
	case errors.Is(err, object.ErrNotFound):
		return c, nil
	case err != nil:
		return c, err
	case json.Unmarshal(stored.Body, &c) != nil:
		return idleMarker{}, nil
	}
	c.Timeline = max(c.Timeline, snapshot.FirstTimeline)
	return c, nil
}

// lastIdleMarker returns a timeline's last record of the time up to which its log was completely shipped.
func lastIdleMarker(ctx context.Context, store object.Store, product string, timeline uint64) (idleMarker, error) {
	c, err := getIdleMarker(ctx, store, idleMarkerKey(product))
	if err != nil || c.Timeline == timeline {
		return c, err
	}
	return getIdleMarker(ctx, store, endedMarkerKey(product, timeline))
}

// archiveIdleMarker copies the idle marker to an archive key before it is overwritten, if it belongs to another timeline than the given
// one.
func archiveIdleMarker(ctx context.Context, store object.Store, product string, timeline uint64) error {
	c, err := getIdleMarker(ctx, store, idleMarkerKey(product))
	if err != nil || c.Timeline == timeline || c.At.IsZero() {
		return err
	}
	return putIdleMarker(ctx, store, endedMarkerKey(product, c.Timeline), c)
}
