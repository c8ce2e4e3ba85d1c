package topology

import "time"

// coverTimeout is how long an acker must be unreachable before other replicas compensate for it. It is longer than a short freeze, because
// each change of the acker set reconnects a replica.
const coverTimeout = Duration(5 * time.Second)

// ackerCover describes how to compensate for silent ackers. They cannot leave the acker set: they may be cut off from the watchers only,
// and still acknowledge. If the master waits for one more acknowledgement than there are silent ackers, those that answer hold every
// acknowledged write, and a failover need stop only them.
type ackerCover struct {
	// silent lists the ackers that do not answer or are stuck. An acker that answers but is out of rotation is switched off instead.
	silent []string
	// unexamined is true if an acker answers but has no status probe yet, so that it may be stuck.
	unexamined bool
	// acks is how many acknowledgements the master must wait for. It is 0 if too few other servers can acknowledge.
	acks int
	// spare is the server to add as an acker so that there are enough, or "" if none is needed.
	spare string
}

// silentCover works out how to compensate for ackers that do not answer.
func (p *Assessment) silentCover() ackerCover {
	c, lately := ackerCover{}, false
	for _, name := range p.Chain.Ackers {
		s := p.seen[name]
		if p.seen[name].up() || p.isProvenDead(name) {
			c.unexamined = c.unexamined || s.up() && s.facts == nil
			continue
		}
		c.silent = append(c.silent, name)
		lately = lately || s != nil && !s.isReceiverStuck() && s.unanswered < coverTimeout
	}
	need := len(c.silent) + 1
	if len(c.silent) == 0 || (lately && need > p.Chain.AcksNeeded()) {
		return c
	}
	whole := p.countInSync(p.Chain.Ackers, nil)
	fresh := func(name string) bool { return !p.Chain.IsAcker(name) && !p.inBackoff(RuleAckersAstray, name) }
	able := whole
	for _, s := range p.Chain.Servers {
		if p.canAck(s) && fresh(s.Name) {
			able++
		}
	}
	if able < need {
		return c
	}
	if c.acks = need; whole < need {
		c.spare, _ = p.BestAcker(Ordinary, fresh)
	}
	return c
}
