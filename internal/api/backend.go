package api

import (
	"context"

	"github.com/failoverd/failoverd/internal/control"
	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/internal/topology"
)

// Backend is what the handler needs of the watcher that it speaks for. Its
// methods are called by many goroutines at once.
type Backend interface {
	control.Watcher
	// ID is this watcher's.
	ID() string
	// IsLeader says whether this watcher leads and may be asked for changes.
	IsLeader() bool
	// Leader is the leader's ID and the base URL of its API ("https://w1:7480"),
	// empty as far as they are not known.
	Leader() (id, api string)
	// Term is the number of the present leadership.
	Term() uint64
	// Entries is how many entries the journal has had.
	Entries() uint64
	// Watchers are the members of the cluster.
	Watchers() []Watcher
	// Views is this watcher's own view of a product's chain, for the leader. The caller may change its sightings. The
	// error wraps ErrNotFound when there is no such product.
	Views(ctx context.Context, product string, look bool) (topology.View, error)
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
	// nothing; a server that cannot be reached is a finding. The facts are those of the others, by name.
	Examine(ctx context.Context, chain topology.Chain) ([]Finding, map[string]topology.Facts)
	// Stores are those of the published config, the first one first, as far as this watcher knows.
	Stores() []ConfigStore
	// Versions are up to n versions of the published config that an object store has, the newest first.
	Versions(ctx context.Context, n int) ([]publish.Version, error)
	// Version is one of them. The error wraps publish.ErrNoVersion when the store does not have it.
	Version(ctx context.Context, number uint64) (*publish.Head, error)
	// Ready says why this watcher cannot do its part, nil when it can.
	Ready() error
}

// Live is what a watcher knows of a product at one moment.
type Live = control.Live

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
