package notify

import (
	"io"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/journal"
)

// store puts a receiver into the journal.
func (b *book) store(t *testing.T, r Target) {
	b.do(t, journal.Command{Receiver: &journal.ReceiverChange{Set: &journal.Receiver{Name: r.Name, Format: r.Format, News: r.News,
		Secrets: journal.ReceiverSecrets{URL: r.URL, Secret: r.Secret}}}})
}

var oneFailover = []string{"trigger failover", "resolve failover"}

func (b *book) awaitDelivered(t *testing.T, r *receiver) {
	eventually(t, func() bool { return len(r.actions()) >= 2 && len(b.State().Incidents) == 0 })
}

func TestStoredReceiverNeedsNoRestartAndOutlivesItsLeader(t *testing.T) {
	b, r := newBook(t), newReceiver(t, nil)
	_, stop := leads(t, b, io.Discard)
	b.store(t, r.target("oncall"))
	b.accept(t)
	eventually(t, func() bool { return b.got("oncall") == 1 })
	stop()
	b.finish(t)
	next, _ := leads(t, b, io.Discard)
	b.awaitDelivered(t, r)
	assert.Equal(t, oneFailover, r.actions())
	b.do(t, journal.Command{Receiver: &journal.ReceiverChange{Remove: "oncall"}})
	assert.Empty(t, next.Names())
}

func TestReceiverInFileAndJournalIsPagedOnce(t *testing.T) {
	b, r, former, other := newBook(t), newReceiver(t, nil), newReceiver(t, nil), newReceiver(t, nil)
	b.store(t, r.target("oncall"))
	leads(t, b, io.Discard, former.target("oncall"), r.target("by-another-name"), other.target("chat"))
	b.accept(t)
	b.finish(t)
	b.awaitDelivered(t, r)
	assert.Equal(t, oneFailover, r.actions())
	assert.Equal(t, oneFailover, other.actions())
	assert.Zero(t, former.tried())
}

func TestReplacedReceiverGetsWhatTheBrokenOneRefused(t *testing.T) {
	var refused atomic.Bool
	broken := newReceiver(t, func(_ int, w http.ResponseWriter, _ *http.Request, _ []byte) bool {
		w.WriteHeader(http.StatusForbidden)
		refused.Store(true)
		return false
	})
	b, r := newBook(t), newReceiver(t, nil)
	leads(t, b, io.Discard, broken.target("oncall"))
	b.accept(t)
	b.finish(t)
	eventually(t, refused.Load)
	b.store(t, r.target("oncall"))
	b.awaitDelivered(t, r)
	assert.Equal(t, oneFailover, r.actions())
}

func TestNewReceiverIsNotPagedForWhatWasOver(t *testing.T) {
	b, r := newBook(t), newReceiver(t, nil)
	b.accept(t)
	b.finish(t)
	finished := time.Now()
	eventually(t, func() bool { return time.Since(finished) > time.Millisecond })
	b.store(t, r.target("oncall"))
	leads(t, b, io.Discard)
	eventually(t, func() bool { state := b.State(); return state.Told > 1 && len(state.Incidents) == 0 })
	assert.Zero(t, r.tried())
}

func TestNewReceiverHearsOfAnOpenIncident(t *testing.T) {
	for name, c := range map[string]struct{ removed, added string }{
		"added": {"", "second"}, "renamed": {"first", "second"}, "added again": {"first", "first"}, "replaced": {"", "first"},
	} {
		t.Run(name, func(t *testing.T) {
			b, first, second := newBook(t), newReceiver(t, nil), newReceiver(t, nil)
			b.store(t, first.target("first"))
			leads(t, b, io.Discard)
			b.accept(t)
			eventually(t, func() bool { return b.got("first") == 1 })
			b.store(t, first.target("first"))
			assert.Equal(t, 1, b.got("first"), "the same destination is not told again")
			if c.removed != "" {
				b.do(t, journal.Command{Receiver: &journal.ReceiverChange{Remove: c.removed}})
			}
			b.store(t, second.target(c.added))
			eventually(t, func() bool { return second.tried() > 0 })
			assert.Equal(t, 1, first.tried())
			b.finish(t)
			b.awaitDelivered(t, second)
			assert.Equal(t, oneFailover, second.actions())
		})
	}
}
