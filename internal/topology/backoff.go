package topology

import "slices"

// Backoffs lists what the leader tried recently, and does not retry until some time has passed.
type Backoffs struct {
	// Repairs lists the repairs that failed. Judge skips them, so that they do not block other repairs.
	Repairs []Backoff `json:"repairs,omitempty"`
	// FailedTargets are the servers that a failover could not promote in time. Other servers are preferred.
	FailedTargets []string `json:"failedTargets,omitempty"`
	// AcksLowered are the masters that keep waiting for fewer acknowledgements: while the reason lasts, each try to raise the
	// number stalls the writes again.
	AcksLowered []string `json:"acksLowered,omitempty"`
	// FailingAppliers are the servers whose applier has stopped again at each start for a minute. Such a server cannot keep its role in the
	// chain, and no other server should replicate from it.
	FailingAppliers []string `json:"failingAppliers,omitempty"`
	// AckersReconnected are the masters whose ackers were reconnected.
	AckersReconnected []string `json:"ackersReconnected,omitempty"`
	// AckerTried lists the masters at which another replica was already tried as a faster acker.
	AckerTried []string `json:"ackerTried,omitempty"`
}

// Backoff names a rule whose repair of a server failed.
type Backoff struct {
	Rule   RuleName `json:"rule"`
	Server string   `json:"server"`
}

// inBackoff reports whether the rule's repair of this server failed a moment ago.
func (p *Assessment) inBackoff(rule RuleName, server string) bool {
	return slices.Contains(p.Backoffs.Repairs, Backoff{rule, server})
}
