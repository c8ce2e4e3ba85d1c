package binlog

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology"
)

// caughtUp says that nothing that was committed until some time was left to ship: until
// then history is whole, though no transaction may be as young.
type caughtUp struct {
	Timeline uint64           `json:"timeline,omitempty"`
	At       time.Time        `json:"at"`
	GTIDs    topology.GTIDSet `json:"gtids"`
}

// shippedPrefix is that of what is known of the segments of a product, which the sweep leaves alone.
func shippedPrefix(product string) string { return snapshot.Prefix(product) + "shipped/" }

// caughtUpKey is that of the note of the timeline that is being shipped.
func caughtUpKey(product string) string { return shippedPrefix(product) + "caught-up.json" }

// endedKey is where the last note of a timeline is kept when another is shipped.
func endedKey(product string, timeline uint64) string {
	return shippedPrefix(product) + snapshot.TimelinePart(timeline) + "ended.json"
}

func putCaughtUp(ctx context.Context, store object.Store, key string, c caughtUp) error {
	body, err := json.Marshal(c)
	if err != nil {
		return err
	}
	_, err = store.Put(ctx, key, body, object.Always)
	return err
}

// getCaughtUp gives the zero value where the note is missing or damaged: the segments then speak for themselves.
func getCaughtUp(ctx context.Context, store object.Store, key string) (c caughtUp, err error) {
	stored, err := store.Get(ctx, key)
	switch {
	case errors.Is(err, object.ErrNotFound):
		return c, nil
	case err != nil:
		return c, err
	case json.Unmarshal(stored.Body, &c) != nil:
		return caughtUp{}, nil
	}
	c.Timeline = max(c.Timeline, snapshot.FirstTimeline)
	return c, nil
}

// caughtUpOf returns the last note of a timeline.
func caughtUpOf(ctx context.Context, store object.Store, product string, timeline uint64) (caughtUp, error) {
	c, err := getCaughtUp(ctx, store, caughtUpKey(product))
	if err != nil || c.Timeline == timeline {
		return c, err
	}
	return getCaughtUp(ctx, store, endedKey(product, timeline))
}

// keepCaughtUp moves the note of another timeline out of the way.
func keepCaughtUp(ctx context.Context, store object.Store, product string, timeline uint64) error {
	c, err := getCaughtUp(ctx, store, caughtUpKey(product))
	if err != nil || c.Timeline == timeline || c.At.IsZero() {
		return err
	}
	return putCaughtUp(ctx, store, endedKey(product, c.Timeline), c)
}
