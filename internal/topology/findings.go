package topology

import (
	"cmp"
	"slices"
)

// Findings are the probe results that the journal records, because they must outlast a change of leader, a server's restart or the master's
// death.
type Findings struct {
	// Servers has an entry for each server with a new finding, by name.
	Servers       map[string]ServerFindings `json:"servers,omitempty"`
	UnknownAckers []string                  `json:"unknownAckers,omitempty"` // hosts of the Outsiders that acknowledge
	Outsiders     []string                  `json:"outsiders,omitempty"`     // replicas that are not in the inventory
	// Channels replaces Chain.Channels unless it is nil.
	Channels []OutsideChannel `json:"channels,omitzero"`
	// Decided names the entries of Promotion.Former that count no more.
	Decided []string `json:"decidedSettings,omitempty"`
	// StopEnded is Chain.Stop once that is over.
	StopEnded *MasterStop `json:"stopEnded,omitempty"`
}

// ServerFindings holds what probes found out about one server, as new values for the fields of Server with the same names.
type ServerFindings struct {
	Barred  Role       `json:"barred,omitempty"`  // the roles that the server is denied
	Doubt   *Suspicion `json:"suspect,omitempty"` // why it may lack rows; set only if that is new
	LinkTLS LinkTLS    `json:"linkTLS,omitzero"`

	Process     string      `json:"process,omitempty"`  // the run of mysqld that has all that it acknowledged
	Unsynced    bool        `json:"unsynced,omitempty"` // some of that may be only in memory
	CommitDelay CommitDelay `json:"commitDelay,omitzero"`

	Corruption    Corruption `json:"corruption,omitzero"`
	CascadesAlone bool       `json:"cascadesAlone,omitempty"`

	// Where these are empty, they change nothing.
	CleanClone   string `json:"cleanClone,omitempty"`
	DoubtedCrash string `json:"doubtedCrash,omitempty"`
}

// Findings returns the probe results that must be stored in the Raft journal to outlast a restart or a change of leader, such as the roles
// that a server is unfit for. news is true if they differ from what is stored already.
func (p *Assessment) Findings() (_ Findings, news bool) {
	out := Findings{UnknownAckers: p.unknownAckers(), Outsiders: p.outsiderNames(), Decided: p.decidedValues(), StopEnded: p.endedStop()}
	for _, e := range p.servers {
		if e.facts == noFacts {
			continue
		}
		was := ServerFindings{Barred: e.server.Barred, LinkTLS: e.server.LinkTLS, CleanClone: e.server.CleanClone,
			DoubtedCrash: e.server.DoubtedCrash, Process: e.server.Process, Unsynced: e.server.Unsynced, CommitDelay: e.server.CommitDelay,
			Corruption: e.server.Corruption, CascadesAlone: e.server.CascadesAlone}
		now := ServerFindings{LinkTLS: was.LinkTLS, CommitDelay: was.CommitDelay, Corruption: e.server.corruption(e.facts)}
		now.CascadesAlone = e.server.Seat == Master && p.Fails(e.server.Name, ReqForeignKeys)
		now.Process, now.Unsynced = p.vouchingProcess(*e.server, *e.facts)
		now.CleanClone, now.DoubtedCrash = e.server.doublewriteFindings(e.facts)
		if e.facts.Process != "" && e.facts.CommitDelay.Throttle() == 0 {
			now.CommitDelay = e.facts.CommitDelay
		}
		for _, u := range e.unmet {
			now.Barred |= u.Bars
		}
		if e.server.Doubt == nil {
			now.Doubt = cmp.Or(e.suspect, e.server.crashDoubt(e.facts), now.Corruption.doubt()) // those hold of a master too
		}
		if link := e.facts.Link; link != nil && link.TLS.Required().On && link.IO == On && e.server.Standing == In && e.server.Seat != Master {
			now.LinkTLS = link.TLS.Required()
		}
		if now != was {
			if out.Servers == nil {
				out.Servers = map[string]ServerFindings{}
			}
			out.Servers[e.server.Name] = now
		}
	}
	if channels := p.currentChannels(); !slices.Equal(channels, p.Chain.Channels) {
		out.Channels = channels
	}
	return out, len(out.Servers) > 0 || out.Channels != nil || !slices.Equal(out.UnknownAckers, p.Chain.UnknownAckers) ||
		!slices.Equal(out.Outsiders, p.Chain.Outsiders) || len(out.Decided) > 0 || out.StopEnded != nil
}

// outsiderNames returns the replicas outside the inventory, as they were when the master was last seen.
func (p *Assessment) outsiderNames() []string {
	if p.seen[p.master.Name].facts == nil {
		return p.Chain.Outsiders
	}
	var names []string
	for _, o := range p.Outsiders() {
		names = append(names, o.String())
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// LeftOutside describes what a promotion leaves to the operator: replicas and channels outside the chain, and known data differences. It
// is empty if there is nothing.
func (p *Assessment) LeftOutside() string {
	text := ""
	if names := p.outsiderNames(); len(names) > 0 {
		text += ". Not in the inventory, and neither moved nor checked for rows that the new master lacks: " + joinNames(names)
	}
	if p.Difference != nil && p.Difference.FormerMaster {
		text += ". " + p.Difference.Replicas[0] + " differs from the other servers" + p.Difference.Where
	} else if p.Difference != nil {
		text += ". The replicas differ from " + p.master.Name + p.Difference.Where
	}
	for _, c := range p.currentChannels() {
		if c.Server == p.master.Name {
			text += ". The new master does not get " + c.String() + " of " + c.Server
		}
	}
	return text
}

// TLSFor returns the minimum TLS options for a new replication link of the named server: those of its last link. A server that never had
// one gets TLS if any other uses it, but not their certificate paths, which may not exist on its host.
func (c Chain) TLSFor(name string) LinkTLS {
	if s, _ := c.Server(name); s.LinkTLS.On {
		return s.LinkTLS
	}
	return LinkTLS{On: slices.ContainsFunc(c.Servers, func(s Server) bool { return s.LinkTLS.On })}
}
