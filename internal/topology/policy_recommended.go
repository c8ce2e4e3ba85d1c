package topology

import (
	"cmp"
	"time"
)

// Recommended returns p with a write probe, flow control, a weekly comparison, the purge of logs and warming where they are missing. A
// product created by enrolling a host gets DefaultPolicy().Recommended(); for others, doctor recommends the difference. The write probe
// needs its table at the master.
func (p Policy) Recommended() Policy {
	if p.WriteProbe == 0 {
		p.WriteProbe = Duration(time.Second)
		p.HangAfter = max(p.HangAfter, 3*p.WriteProbe)
	}
	// Flow aims at half of the limit: a failover then has a second of work, and the candidate's workers never run out of it.
	p.MaxApplyLag = cmp.Or(p.MaxApplyLag, Duration(2*time.Second))
	p.VerifyEvery = cmp.Or(p.VerifyEvery, Duration(7*24*time.Hour))
	p.PurgeLogs, p.WarmCandidate = true, true
	return p
}
