package conn

import "github.com/failoverd/failoverd/internal/topology"

// LinkAdviser is a Verifier that knows how the servers can verify each other. replica and source are host:port.
type LinkAdviser interface {
	// Proof says how replica can verify the certificate that source has presented last.
	Proof(replica, source string) topology.SourceProof
	// Untried reports whether a link that does not verify its source should try that now.
	Untried(replica, source string) bool
	// GiveUp notes that the link does not verify its source in spite of this proof. It is not Untried until there is another.
	GiveUp(replica, source string, proof topology.SourceProof)
}

// Links returns the account's Verifier as a LinkAdviser, or one that knows nothing.
func (a Account) Links() LinkAdviser {
	if adviser, is := a.verifier.(LinkAdviser); is {
		return adviser
	}
	return noAdviser{}
}

type noAdviser struct{}

func (noAdviser) Proof(string, string) topology.SourceProof   { return topology.SourceProof{} }
func (noAdviser) Untried(string, string) bool                 { return false }
func (noAdviser) GiveUp(string, string, topology.SourceProof) {}
