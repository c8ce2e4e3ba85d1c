package topology

import "time"

// initialApplyLag is the maxApplyLag that init and enroll gave every product up to 0.7.0.
const initialApplyLag = Duration(2 * time.Second)

// WithoutInitialApplyLag returns a policy that 0.7.0 or an earlier release has stored, without the flow control that nobody asked for.
func (p Policy) WithoutInitialApplyLag() Policy {
	if p.MaxApplyLag == initialApplyLag {
		p.MaxApplyLag = 0
	}
	return p
}
