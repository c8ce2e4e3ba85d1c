package topology

import (
	"cmp"
	"fmt"
	"time"
)

// IsStopping reports whether this run of the server's mysqld has announced its stop. Such a server is given no new duty.
func (p *Assessment) IsStopping(name string) bool {
	process, announced := p.Stopping[name]
	s := p.seen[name]
	return announced && s != nil && s.facts != nil && s.facts.Process == process
}

// MasterStop records that the master has announced its stop while some heir was not known to be equal to it. A stop is a planned change,
// so only a person promotes such an heir until the master is back. The journal has it, for the leader may stop with that host.
type MasterStop struct {
	Server string `json:"server"`
	// Process is the run of mysqld that stops, and Uptime how long that had lasted.
	Process string   `json:"process"`
	Uptime  Duration `json:"uptime"`
	// Unequal has the reason against each such heir, by name. The settings of a stopped master can no longer be read.
	Unequal map[string]string `json:"unequal"`
}

// stopCalledOffAfter is how long a master must go on taking writes before its stop counts as called off. The drop-in needs 40 s at most.
const stopCalledOffAfter = Duration(time.Minute)

// MasterStop returns the record of the stop that the master announces now. It is nil if every heir is known to be equal, or if the master
// was never probed. found has what was just found against heirs, by name.
func (p *Assessment) MasterStop(found map[string]string) *MasterStop {
	facts, age := p.LastFacts(p.master.Name)
	if facts == nil {
		return nil
	}
	unequal := map[string]string{}
	for _, heir := range p.Chain.heirs() {
		if why := cmp.Or(p.whyUnlikeRestarted(heir.Name), found[heir.Name]); why != "" {
			unequal[heir.Name] = why
		}
	}
	if len(unequal) == 0 {
		return nil
	}
	return &MasterStop{Server: p.master.Name, Process: facts.Process, Uptime: facts.Uptime + Duration(age), Unequal: unequal}
}

// whyUnlikeRestarted says why the named replica is not known to be what the master would be after its restart, or returns "".
func (p *Assessment) whyUnlikeRestarted(name string) string {
	disparity := p.Disparity(name)
	if disparity.Data != "" {
		return disparity.Data
	}
	if unlike := p.unlikeNextStart(name, disparity.Settings); len(unlike) > 0 {
		return DescribeSettings(name, unlike)
	}
	return ""
}

// WhyUnequalAtStop says why the named replica may not take over from a master that stops, or returns "".
func (p *Assessment) WhyUnequalAtStop(name string) string {
	return cmp.Or(p.whyUnlikeRestarted(name), p.whyBarredByStop(name))
}

// whyBarredByStop returns what the record of the master's stop has against the named heir, or "".
func (p *Assessment) whyBarredByStop(name string) string {
	if !p.MasterStopped() {
		return ""
	}
	return p.Chain.Stop.Unequal[name]
}

// MasterStopped reports whether the journal has a MasterStop that is not over.
func (p *Assessment) MasterStopped() bool {
	stop := p.Chain.Stop
	if stop == nil || stop.Server != p.master.Name {
		return false
	}
	facts := p.masterFacts()
	if facts == nil {
		return true
	}
	calledOff := p.Chain.Serves(*facts) && facts.Uptime > stop.Uptime+stopCalledOffAfter
	return facts.Process == stop.Process && !calledOff
}

// endedStop returns the journal's MasterStop if that is over, for Findings.
func (p *Assessment) endedStop() *MasterStop {
	if p.MasterStopped() {
		return nil
	}
	return p.Chain.Stop
}

// WithoutStop returns the assessment for a person who no longer waits for a stopped master. It is then like one that has failed.
func (p *Assessment) WithoutStop() *Assessment {
	if p.Chain.Stop == nil {
		return p
	}
	chain := p.Chain
	chain.Stop = nil
	return p.WithChain(chain)
}

// withStop adds to why, the reason against a failover, that the master was stopped on purpose.
func (p *Assessment) withStop(why string) string {
	if why == "" || !p.MasterStopped() {
		return why
	}
	return fmt.Sprintf("%s was stopped, and is opened again when it is back; %s", p.master.Name, why)
}

// BetterCandidate returns the slave that should become the candidate before the master stops. It returns false unless that slave can take
// over now, and the present candidate cannot.
func (p *Assessment) BetterCandidate() (Server, bool) {
	can := func(s Server) bool { return p.mayBeCandidate(s) && p.WhyUnequalAtStop(s.Name) == "" }
	if candidate, ok := p.Chain.At(Candidate); !ok || can(candidate) {
		return Server{}, false
	}
	return p.Chain.bestSlave(p.master, can)
}

// mayBeCandidate reports whether the replica is up to date, applies what it receives, and meets the requirements of a master.
func (p *Assessment) mayBeCandidate(s Server) bool {
	return p.isReadyReplica(s) && !p.seen[s.Name].applierFailed() && p.Barred(s.Name, commitRoles) == nil
}
