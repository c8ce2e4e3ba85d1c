// Package journal is the replicated state: the inventory, the open plans with
// their progress, epochs, acker sets, pauses, the newest published document and
// the history. Apply changes it and is pure; raft puts the commands in order.
package journal

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// State is everything the watchers have agreed on. It is changed by Apply alone.
type State struct {
	Products map[string]*Product `json:"products"`
	// Plans counts the plans ever accepted; the latest plan's ID.
	Plans uint64 `json:"plans"`
	// Head is the newest signed document for the web servers.
	Head Head `json:"head"`
	// Brake is what a person decided about the global brake, nil for the rule.
	Brake *Brake `json:"brake,omitempty"`
	// History has the latest entries of all products, oldest first.
	History []Entry `json:"history"`
	// Earlier has entries that have left History and that a summary may still need, oldest first.
	Earlier []Entry `json:"earlier,omitempty"`
	// Links and Sessions are those of people who use the panel.
	Links    []Link    `json:"links,omitempty"`
	Sessions []Session `json:"sessions,omitempty"`
	// Revocations are those of certificates, oldest first.
	Revocations []Revocation `json:"revocations,omitempty"`
	// Tokens are those with which hosts enroll, oldest first.
	Tokens []Token `json:"tokens,omitempty"`
	// Hosts are the machines that have enrolled.
	Hosts []HostRecord `json:"hosts,omitempty"`
	// Passwords has the MySQL passwords of each product that has its own.
	Passwords map[string]Passwords `json:"passwords,omitempty"`
	// Incidents are those that are not over, or not delivered to all their targets, oldest first.
	Incidents []Incident `json:"incidents,omitempty"`
	// Told is the latest entry of the history that incidents were made of, 0 before the first time.
	Told uint64 `json:"told,omitempty"`
}

// Product is one product's chain and its open plan.
type Product struct {
	Chain topology.Chain    `json:"chain"`
	Open  *promote.Progress `json:"open,omitempty"`
	// OpenedAt is when the open plan was accepted, by the leader's clock.
	OpenedAt time.Time `json:"openedAt,omitzero"`
	// IssuedBy is Entry.IssuedBy for the latest plan.
	IssuedBy string `json:"issuedBy,omitempty"`
	// Cuts say where each epoch's history ends, oldest first: the latest maxCuts promotions. One
	// that was overtaken before it said so has none.
	Cuts []topology.Cut `json:"cuts,omitempty"`
	// Hooks are those of the open plan that are over.
	Hooks []Hooks `json:"hooks,omitempty"`
	// Scheduled is the switchover that an operator requested for a later time, nil when there is none.
	Scheduled *Scheduled `json:"scheduled,omitempty"`
	// Rolling is the latest rolling restart, nil before the first.
	Rolling *promote.Rolling `json:"rolling,omitempty"`
	// Verification is the latest comparison of the data, nil before the first.
	Verification *Verification `json:"verification,omitempty"`
	// Encryption is that of the backups, nil until a dump service has reported.
	Encryption *Encryption `json:"encryption,omitempty"`
}

// Head is the newest signed config for web servers. The journal assigns its version, so watchers and the object store serve the same
// bytes.
type Head struct {
	Version uint64 `json:"version"`
	// Body are the signed bytes.
	Body []byte `json:"body,omitempty"`
}

// Entry is one event in the history, such as a finished plan or an operator's request.
type Entry struct {
	ID      uint64    `json:"id"` // the journal index that made it
	At      time.Time `json:"at"`
	Product string    `json:"product"`
	What    string    `json:"what"`
	// Result is how it ended, empty for what has no end, such as a pause; Outcome says so to people.
	Result  Result `json:"result,omitempty"`
	Outcome string `json:"outcome,omitempty"`
	// Rule is the verdict that asked for a recovery which was not done.
	Rule topology.RuleName `json:"rule,omitempty"`
	// GaveWay says that the plan was given up for something else, though nothing had failed.
	GaveWay bool   `json:"gaveWay,omitempty"`
	Actor   string `json:"actor"`
	// Via is the way by which the actor asked: panel, cli or api; empty for failoverd itself.
	Via string `json:"via,omitempty"`
	// IssuedBy is who issued the panel session in which the actor asked, if that is somebody else.
	IssuedBy string `json:"issuedBy,omitempty"`
	Why      string `json:"why,omitempty"`
	Epoch    uint64 `json:"epoch"`
	Plan     uint64 `json:"plan,omitempty"`
	From     string `json:"from,omitempty"`
	To       string `json:"to,omitempty"`
	// Seen is what the watchers saw of the master when a failover was planned.
	Seen []promote.Witness `json:"seen,omitempty"`
	// Until is when what was decided ends by itself, zero when it does not.
	Until time.Time `json:"until,omitzero"`
	// Due is for when a switchover was scheduled.
	Due time.Time `json:"due,omitzero"`
	// Moved is when the web servers took over a promotion, nil in any other entry.
	Moved *Moved `json:"moved,omitempty"`
	// Loss is what a person accepted to lose, nil when it was nothing.
	Loss *promote.Loss `json:"loss,omitempty"`
	// Purpose tells the plan from others of its kind.
	Purpose promote.Purpose `json:"purpose,omitempty"`
	// Protection says whether the chain was protected when the master of a failover failed, nil when that was not recorded. Missing is
	// what that master was seen to have committed and the next one lacks.
	Protection *topology.LastProtection `json:"protection,omitempty"`
	Missing    topology.GTIDSet         `json:"missing,omitzero"`
	// Returned is the server that the plan took back into rotation.
	Returned string `json:"returned,omitempty"`
	// Ms is how long it took, in milliseconds; Phases are its steps.
	Ms     int64          `json:"ms,omitempty"`
	Phases []promote.Note `json:"phases,omitempty"`
	// Hooks are the commands that people have run at moments of a promotion.
	Hooks []Hooks `json:"hooks,omitempty"`
}

// MaxHistory limits the history's entries, because the whole state must fit in one Raft snapshot.
const MaxHistory = 500

// maxCuts limits the stored promotion points (Product.Cuts). The dump services have recorded older ones by then.
const maxCuts = 50

// New returns an empty state.
func New() *State { return &State{Products: map[string]*Product{}} }

// Names are the products' names, sorted.
func (s *State) Names() []string {
	return slices.Sorted(maps.Keys(s.Products))
}

// Encode writes the state for a snapshot.
func (s *State) Encode() ([]byte, error) { return json.Marshal(s) }

// Decode reads what Encode wrote.
func Decode(data []byte) (*State, error) {
	s := New()
	if err := json.Unmarshal(data, s); err != nil {
		return nil, fmt.Errorf("journal snapshot: %w", err)
	}
	if s.Products == nil {
		s.Products = map[string]*Product{}
	}
	return s, nil
}

// Clone is a deep copy.
func (s *State) Clone() *State {
	data, err := s.Encode()
	if err != nil {
		panic(err) // plain data always encodes
	}
	out, err := Decode(data)
	if err != nil {
		panic(err)
	}
	return out
}

func (s *State) appendHistory(e Entry) {
	s.History = append(s.History, e) // copies those that stay now and then
	for len(s.History) > MaxHistory {
		s.archiveEntry(s.History[0], e.At)
		s.History = s.History[1:]
	}
}
