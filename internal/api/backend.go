package api

import (
	"context"
	"errors"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/internal/topology"
)

// Backend is what the handler needs of the watcher that it speaks for. Its
// methods are called by many goroutines at once.
type Backend interface {
	// ID is this watcher's.
	ID() string
	// State is a copy of the journal as this watcher has it, which nobody changes.
	State() *journal.State
	// Changed returns a channel that is closed at the journal's next change. Call it before State to miss no change.
	Changed() <-chan struct{}
	// IsLeader says whether this watcher leads and may be asked for changes.
	IsLeader() bool
	// Confirm returns nil once a majority of the watchers has confirmed that this one leads. Errors: ErrNotLeader, ErrNoQuorum.
	Confirm(ctx context.Context) error
	// Leader is the leader's ID and the base URL of its API ("https://w1:7480"),
	// empty as far as they are not known.
	Leader() (id, api string)
	// Term is the number of the present leadership.
	Term() uint64
	// Entries is how many entries the journal has had.
	Entries() uint64
	// Watchers are the members of the cluster.
	Watchers() []Watcher
	// Live is what this watcher knows of a product now. With look, it examines the servers again first. A watcher that
	// does not lead has only its own view. The error wraps ErrNotFound when there is no such product.
	Live(ctx context.Context, product string, look bool) (Live, error)
	// Well says that the latest verdict on a product asks for nothing, at less cost than Live.
	Well(product string) bool
	// Views is this watcher's own view of a product's chain, for the leader. The caller may change its sightings. The
	// error wraps ErrNotFound when there is no such product.
	Views(ctx context.Context, product string, look bool) (topology.View, error)
	// Propose commits a command, and returns the number of the plan that was accepted by
	// it, 0 when it accepts none. Errors: ErrNotLeader, ErrNoQuorum,
	// journal.ErrStale and any other mean that nothing changed, the last with the
	// journal's reason; ErrUnknownOutcome means that it may have changed.
	Propose(ctx context.Context, c journal.Command) (plan uint64, err error)
	// Refilling says which server of a product a dump service fills from a copy, empty for none. No other server is copied
	// to it meanwhile.
	Refilling(product, server string)
	// Join makes a watcher a voting member. Errors as for Propose.
	Join(ctx context.Context, id, raft string) error
	// Remove takes a watcher out of the cluster. Errors as for Propose.
	Remove(ctx context.Context, id string) error
	// Transfer gives the leadership to a watcher. When to is empty, any watcher may take it. Errors as for Propose.
	Transfer(ctx context.Context, to string) error
	// Adopt finds the chain that the server at addr (host:port) belongs to, and
	// what in it is not yet as failoverd needs it. It changes nothing.
	Adopt(ctx context.Context, product, addr string) (topology.Chain, []Finding, error)
	// Examine examines the servers of a chain, in the journal or not. It changes
	// nothing; a server that cannot be reached is a finding.
	Examine(ctx context.Context, chain topology.Chain) []Finding
	// Stores are those of the published config, the first one first, as far as this watcher knows.
	Stores() []ConfigStore
	// Versions are up to n versions of the published config that an object store has, the newest first.
	Versions(ctx context.Context, n int) ([]publish.Version, error)
	// Version is one of them. The error wraps publish.ErrNoVersion when the store does not have it.
	Version(ctx context.Context, number uint64) (*publish.Head, error)
	// Ready says why this watcher cannot do its part, nil when it can.
	Ready() error
}

// What a Backend says in its errors. A watcher that does not lead, has lost the
// others, or has lost track of a command is an everyday thing.
var (
	ErrNotLeader      = errors.New("this watcher is not the leader")
	ErrNoQuorum       = errors.New("no majority of the watchers can be reached")
	ErrNotFound       = errors.New("not found")
	ErrUnknownOutcome = errors.New("it is not known whether the change took effect")
)

// Live is what a watcher knows of a product at one moment, in addition to the journal.
type Live struct {
	// Case is everything that the verdict depends on.
	Case topology.Case
	// Verdict is the latest tick's. Waiting names the server that the open plan waits for, or the repair that failed and
	// is paused.
	Verdict topology.Verdict
	// Would is what failoverd would do if it were allowed to.
	Would, Waiting string
	// Underway says that nothing is wrong with what is waited for: it takes its time.
	Underway bool
	// At is when the tick was; zero on a watcher that does not lead.
	At time.Time
}

// Watcher is one member of the cluster.
type Watcher struct {
	ID string `json:"id"`
	// Raft and API are its addresses: host:port, and a base URL that is empty
	// when the answering watcher has not heard it.
	Raft   string `json:"raft"`
	API    string `json:"api,omitempty"`
	Voter  bool   `json:"voter"`
	Leader bool   `json:"leader"`
	// LastContactMs is the time since the answering watcher heard of it, in
	// milliseconds; -1 when it never did or is it.
	LastContactMs int64 `json:"lastContactMs"`
}

// Finding is one thing about a server that is or is not as failoverd needs it.
type Finding struct {
	Product string `json:"product,omitempty"`
	Server  string `json:"server"` // its name, or host:port before it has one
	// Level is "error" when failoverd cannot keep its promises so, "warn" when a
	// person should know, "ok" when all is well.
	Level string `json:"level"`
	// Check names what was examined, in a stable word or two.
	Check string `json:"check"`
	// Text is a sentence for a person. Found is what was found alone, without why it matters.
	Text  string `json:"text"`
	Found string `json:"-"`
	// Fix is the SQL or the my.cnf line that repairs it, empty when there is none.
	Fix string `json:"fix,omitempty"`
}

// The levels of a Finding.
const (
	LevelError = "error"
	LevelWarn  = "warn"
	LevelOK    = "ok"
)
