package topology

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Blocked is a new connection that a watcher cannot make, although its far end runs. It informs people and the readiness: no rule reads it.
type Blocked struct {
	// From is the watcher. To is a server if Service is ServiceMySQL, and otherwise another watcher.
	From    string  `json:"from"`
	To      string  `json:"to"`
	Service Service `json:"service"`
	Port    int     `json:"port"`
	Error   string  `json:"error"`
	// Open is true if From still has an earlier connection there, which a failover could use.
	Open bool `json:"open,omitempty"`
}

// Service is what listens at the far end of a connection. The values are a wire format.
type Service string

// The services that a failover needs.
const (
	ServiceMySQL Service = "mysql"
	ServiceRaft  Service = "raft"
	ServiceAPI   Service = "api"
)

func (b Blocked) String() string {
	return fmt.Sprintf("watcher %s cannot connect to %s at port %d", b.From, b.To, b.Port)
}

// blockedAfter is how long a watcher must miss a server that others reach. A server that starts is not found by all at once.
const blockedAfter = Duration(10 * time.Second)

// BlockedLogins returns the watchers that get no new session at a server which answers, sorted by server and watcher.
func (p *Assessment) BlockedLogins() (all []Blocked) {
	for _, s := range p.Chain.Servers {
		if s.Standing != In || !p.Up(s.Name) {
			continue
		}
		first := len(all)
		for _, v := range p.fresh {
			b := Blocked{From: v.Watcher, To: s.Name, Service: ServiceMySQL, Port: s.Port}
			switch seen := v.Sightings[s.Name]; {
			case seen.Contact.Missed() && seen.Unanswered >= blockedAfter:
				b.Error = seen.Error
			case seen.Contact == Answered && seen.Facts != nil && seen.Facts.NoLogin != "":
				b.Error = seen.Facts.NoLogin
			default:
				continue
			}
			all = append(all, b)
		}
		slices.SortFunc(all[first:], func(a, b Blocked) int { return strings.Compare(a.From, b.From) })
	}
	return all
}
