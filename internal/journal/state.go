// Package journal is the replicated state: the inventory, the open plans with their progress, epochs, acker sets, pauses, the newest
// published document and the history. Apply changes it and is pure; raft puts the commands in order. The package must not read a clock or a
// file, for every watcher has to reach the same state.
package journal

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// State is everything the watchers have agreed on. It is changed by Apply alone.
type State struct {
	// Format is the Format to which the state was converted.
	Format int `json:"format,omitempty"`

	Products map[string]*Product `json:"products"`
	// Plans is the number of plans ever accepted, and so the ID of the latest plan.
	Plans uint64 `json:"plans"`
	// Head is the newest signed config for the web servers.
	Head Head `json:"head"`
	// Brake is an operator's setting of the global failover brake, or nil for the default.
	Brake *Brake `json:"brake,omitempty"`
	// History has the latest entries of all products, oldest first.
	History []Entry `json:"history"`
	// Earlier has entries that have left History and that a summary may still need, oldest first.
	Earlier []Entry `json:"earlier,omitempty"`
	// Pages has the entries of the pages and of their ends, oldest first. They are kept apart, so that they displace no other entry.
	Pages []Entry `json:"pages,omitempty"`
	// Links and Sessions are the panel's login links and logged-in sessions.
	Links    []Link    `json:"links,omitempty"`
	Sessions []Session `json:"sessions,omitempty"`
	// Revocations lists the certificate revocations, oldest first.
	Revocations []Revocation `json:"revocations,omitempty"`
	// Tokens lists the hosts' enrollment tokens, oldest first.
	Tokens []Token `json:"tokens,omitempty"`
	// Hosts are the machines that have enrolled.
	Hosts []HostRecord `json:"hosts,omitempty"`
	// Passwords has the MySQL passwords of each product that has its own.
	Passwords map[string]Passwords `json:"passwords,omitempty"`
	// Certified has the sorted addresses of the MySQL servers that have presented a certificate of the installation. A lost one is renewed.
	Certified []string `json:"certified,omitempty"`
	// Pins has, by address, the key that a MySQL server must have to be sent a password: see pki.Pin.
	Pins map[string]string `json:"pins,omitempty"`
	// KeptIdentities has the sorted public keys of the backups' identities of which a person has shown a copy.
	KeptIdentities []string `json:"keptIdentities,omitempty"`
	// Identities has the private keys of each product's backups, the oldest first.
	Identities map[string][]Identity `json:"identities,omitempty"`
	// Receivers are the receivers of notifications that every watcher has.
	Receivers []Receiver `json:"receivers,omitempty"`
	// Incidents lists the incidents that have not ended, or whose notifications are not all delivered, oldest first.
	Incidents []Incident `json:"incidents,omitempty"`
	// Acknowledged has the silenced problems of the installation.
	Acknowledged []Acknowledgement `json:"acknowledged,omitempty"`
	// Told is the ID of the latest history entry that has been checked for incidents, or 0 before the first check.
	Told uint64 `json:"told,omitempty"`
}

// Product is one product's replication chain, with the plan in progress (Open) and other stored state.
type Product struct {
	Chain topology.Chain    `json:"chain"`
	Open  *promote.Progress `json:"open,omitempty"`
	// OpenedAt is when the open plan was accepted, by the leader's clock.
	OpenedAt time.Time `json:"openedAt,omitzero"`
	// IssuedBy names who issued the panel session in which the latest plan was requested, if not the actor.
	IssuedBy string `json:"issuedBy,omitempty"`
	// Cuts has the GTID sets at which the latest maxCuts new masters took over, oldest first. A promotion that was superseded before it
	// recorded its set is missing.
	Cuts []topology.Cut `json:"cuts,omitempty"`
	// Hooks has the results of the hooks that have finished for the open plan.
	Hooks []Hooks `json:"hooks,omitempty"`
	// Scheduled is the switchover that an operator requested for a later time, nil when there is none.
	Scheduled *Scheduled `json:"scheduled,omitempty"`
	// Rolling is the latest rolling restart, nil before the first.
	Rolling *promote.Rolling `json:"rolling,omitempty"`
	// Verification is the latest comparison of the replicas' data with the master's, or nil.
	Verification *Verification `json:"verification,omitempty"`
	// VerifiedPart is the latest comparison of a part that a person has asked for since, or nil. Verification has its findings too.
	VerifiedPart *Verification `json:"verifiedPart,omitempty"`
	// VerifyCheckpoint is that of a comparison that has not ended, or nil.
	VerifyCheckpoint *VerifyCheckpoint `json:"verifyCheckpoint,omitempty"`
	// Encryption tells how the backups are encrypted. It is nil until a dump service has reported.
	Encryption *Encryption `json:"encryption,omitempty"`
	// LogReaders are the outside readers of the binary log, the most recently seen first.
	LogReaders []LogReader `json:"logReaders,omitempty"`
	// Left is true from when a host's leave ends the mode auto, until that is set again.
	Left bool `json:"left,omitempty"`
	// WasAuto is true once the mode auto has been ended.
	WasAuto bool `json:"wasAuto,omitempty"`
	// Acknowledged has the product's silenced problems.
	Acknowledged []Acknowledgement `json:"acknowledged,omitempty"`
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
	ID      uint64    `json:"id"` // the index of the journal entry that made this entry
	At      time.Time `json:"at"`
	Product string    `json:"product"`
	What    string    `json:"what"` // the name of the event, such as "pause"
	// Result is how the event ended, and Outcome is the same as text for people. Result is empty for events such as a pause.
	Result  Result `json:"result,omitempty"`
	Outcome string `json:"outcome,omitempty"`
	// Rule names the rule that called for a quarantine, or for a recovery that was skipped.
	Rule topology.RuleName `json:"rule,omitempty"`
	// About and Severity are those of a page's Incident.
	About    string `json:"about,omitempty"`
	Severity string `json:"severity,omitempty"`
	// GaveWay is true if the plan did not fail, but was displaced by other work.
	GaveWay bool   `json:"gaveWay,omitempty"`
	Actor   string `json:"actor"`
	// Via is the tool that the actor used: panel, cli or api. It is empty when failoverd acts by itself.
	Via string `json:"via,omitempty"`
	// IssuedBy is who issued the panel session in which the actor asked, if that is somebody else.
	IssuedBy string `json:"issuedBy,omitempty"`
	Why      string `json:"why,omitempty"`
	Epoch    uint64 `json:"epoch"`
	Plan     uint64 `json:"plan,omitempty"`
	From     string `json:"from,omitempty"` // for a promotion, the old master
	To       string `json:"to,omitempty"`   // the event's target, such as the new master
	// Seen is what the watchers saw of the master when a failover was planned.
	Seen []promote.Witness `json:"seen,omitempty"`
	// Until is when the recorded setting, such as a pause, expires. It is zero if the setting does not expire.
	Until time.Time `json:"until,omitzero"`
	// Due is the time for which a switchover was scheduled.
	Due time.Time `json:"due,omitzero"`
	// Moved tells how fast the web servers switched to a new master. It is nil in other entries.
	Moved *Moved `json:"moved,omitempty"`
	// Loss is the data loss that an operator accepted, or nil.
	Loss *promote.Loss `json:"loss,omitempty"`
	// Purpose distinguishes plans of the same kind.
	Purpose promote.Purpose `json:"purpose,omitempty"`
	// Protection tells whether semi-sync protected the writes when the master failed, or is nil if that was not recorded. Missing has the
	// transactions that the failed master was seen to have committed and the new master lacks.
	Protection *topology.LastProtection `json:"protection,omitempty"`
	Missing    gtidset.Set              `json:"missing,omitzero"`
	// Differs names the tables in which the old master had other data than its replicas.
	Differs string `json:"differs,omitempty"`
	// Unproved says why the new master was not known to have the old one's data.
	Unproved string `json:"unproved,omitempty"`
	// AtStandby is true for a promotion or a change of role that began while the site was the standby.
	AtStandby bool `json:"atStandby,omitempty"`
	// InExercise is true for such a plan that began in an exercise. Far is promote.Plan.Far.
	InExercise bool   `json:"inExercise,omitempty"`
	Far        string `json:"far,omitempty"`
	// Returned is the server that the plan took back into rotation.
	Returned string `json:"returned,omitempty"`
	// Ms is the plan's duration in milliseconds, and Phases lists its steps.
	Ms     int64          `json:"ms,omitempty"`
	Phases []promote.Note `json:"phases,omitempty"`
	// Hooks has the results of the hooks that ran for a promotion.
	Hooks []Hooks `json:"hooks,omitempty"`
}

// MaxHistory limits the history's entries, because the whole state must fit in one Raft snapshot.
const MaxHistory = 500

// maxCuts limits the stored GTID sets at which new masters took over (Product.Cuts). The dump services have recorded older ones by then.
const maxCuts = 50

// New returns an empty state.
func New() *State { return &State{Products: map[string]*Product{}} }

// Names returns the products' names, sorted.
func (s *State) Names() []string {
	return slices.Sorted(maps.Keys(s.Products))
}

// Encode serializes the state for a Raft snapshot.
func (s *State) Encode() ([]byte, error) { return json.Marshal(s) }

// Decode restores a State from the output of State.Encode.
func Decode(data []byte) (*State, error) {
	s := New()
	unread := json.Unmarshal(data, s)
	if err := cmp.Or(checkFormat(s.Format), unread); err != nil {
		return nil, fmt.Errorf("journal snapshot: %w", err)
	}
	if s.Products == nil {
		s.Products = map[string]*Product{}
	}
	return s, nil
}

// Clone returns a deep copy of the state.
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

// appendHistory adds e to the history. Beyond MaxHistory, the oldest entries are archived or dropped.
func (s *State) appendHistory(e Entry) {
	s.History = append(s.History, e) // copies those that stay now and then
	for len(s.History) > MaxHistory {
		s.archiveEntry(s.History[0], e.At)
		s.History = s.History[1:]
	}
}
