package promote

import (
	"cmp"
	"strings"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Purpose tells plans apart that share a Kind. Most plans have none, and neither have those of earlier releases. The
// values are a wire format: append, never rename.
type Purpose string

// The purposes.
const (
	Rewinds           Purpose = "rewind"            // a server cuts transactions off its binary log
	StartsMaintenance Purpose = "maintenance-start" // a server leaves rotation for a person's work
	EndsMaintenance   Purpose = "maintenance-end"   // that work is over
	MarksDead         Purpose = "mark-dead"         // a person says that a server does not return
	TakesInRestored   Purpose = "restore"           // a server was restored from a backup
	RecordsMove       Purpose = "moved-by-hand"     // a person has made another server the master

	HandsOverSite    Purpose = "site-hand-over" // the writing site becomes the standby
	TakesOverSite    Purpose = "site-take-over" // the standby has received the baton
	TakesOverForeign Purpose = "site-migration" // the standby of a foreign peer opens
	ForcesSite       Purpose = "site-failover"  // a person opens the standby without its peer
	FencesSite       Purpose = "site-fence"     // the peer has a higher baton
	RejoinsPeer      Purpose = "site-rejoin"    // a fenced site becomes the standby
	Exercises        Purpose = "site-exercise"  // the standby's master is opened for tests
)

// Name returns the display name of a plan of this kind and purpose. The name of the plan's server may follow it.
func (p Purpose) Name(kind Kind) string {
	switch p {
	case Rewinds:
		return "rewind"
	case StartsMaintenance:
		return "start of maintenance"
	case EndsMaintenance:
		return "end of maintenance"
	case MarksDead:
		return "mark-dead"
	case TakesInRestored:
		return "restore from a backup"
	case RecordsMove:
		return "switchover by hand"
	case HandsOverSite:
		return "hand-over to the peer"
	case TakesOverSite:
		return "take-over from the peer"
	case TakesOverForeign:
		return "take-over from a foreign peer"
	case ForcesSite:
		return "forced failover to this site"
	case FencesSite:
		return "fence of this site"
	case Exercises:
		return "exercise"
	case RejoinsPeer:
		return "return as the standby"
	}
	return cmp.Or(kindDisplayNames[kind], string(kind))
}

// HookKind returns the kind of promotion whose hooks run for a plan of this kind and purpose, or "".
func (p Purpose) HookKind(kind Kind) Kind {
	switch {
	case kind.Promotes():
		return kind
	case p == HandsOverSite, p == TakesOverSite, p == TakesOverForeign:
		return Switchover
	case p == ForcesSite:
		return Failover
	}
	return ""
}

// kindDisplayNames has words for the kinds whose names a DBA would not understand.
var kindDisplayNames = map[Kind]string{
	Mend:     "repair",
	Protect:  "repair of protection",
	Reform:   "change of ackers",
	Raise:    "change of candidate",
	Maintain: "maintenance",
	Release:  "removal",
}

// Name returns the plan's display name, such as "change of candidate".
func (p Plan) Name() string { return p.Purpose.Name(p.Kind) }

// AtStandby reports whether the plan is a promotion or a change of role that was made at a standby.
func (p Plan) AtStandby() bool { return p.Site != nil && p.Site.Role == topology.SiteStandby }

// SavedTransactions records where the transactions that only one server had were saved, and how many they are.
type SavedTransactions struct {
	Server string `json:"server"`
	Count  int64  `json:"count"`
	Where  string `json:"where"`
	// Set has their GTIDs. It is empty in the entries of earlier releases.
	Set gtidset.Set `json:"set,omitzero"`
}

// Title returns a short title for a plan, such as "failover from db1 to db2".
func (p Plan) Title() string {
	if p.Kind.Promotes() {
		return string(p.Kind) + " from " + p.From + " to " + p.Target
	}
	return strings.TrimSpace(p.Purpose.Name(p.Kind) + " " + p.Target)
}
