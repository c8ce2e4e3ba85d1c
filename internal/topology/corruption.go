package topology

import "fmt"

// InnoDB writes to the error log when it meets a damaged page or index, and mostly aborts then. The server starts again as if nothing had
// happened, until the next query reads that page. So such a server is doubted until its data is replaced. No comparison settles that: it
// would crash the server too, and it reads no secondary index.

// Corruption is InnoDB's report of damaged data.
type Corruption struct {
	// Report identifies the line of the error log, which outlasts a clone.
	Report string `json:"report"`
	// What says what InnoDB has reported. In the journal it is empty once the data was replaced.
	What string `json:"what,omitempty"`
}

// IsCorrupt reports whether InnoDB has found the server's present data damaged, as far as the journal knows.
func (s Server) IsCorrupt() bool { return s.Corruption.What != "" }

// corruption returns the server's Corruption with what the probe f adds to the journal's.
func (s Server) corruption(f *Facts) Corruption {
	switch {
	case s.hasNewCorruption(f):
		return f.Corruption
	case s.UUID != "" && f.UUID != "" && f.UUID != s.UUID: // it has a new data directory
		return Corruption{Report: s.Corruption.Report}
	}
	return s.Corruption
}

func (s Server) hasNewCorruption(f *Facts) bool {
	return f.Corruption.Report != "" && f.Corruption.Report != s.Corruption.Report
}

// doubt returns the doubt about a server with this corruption, or nil.
func (c Corruption) doubt() *Suspicion {
	if c.What == "" {
		return nil
	}
	return &Suspicion{Why: c.What, Corrupt: true}
}

// WhyCorrupt returns InnoDB's report about the named server's present data, or "".
func (f *Fitness) WhyCorrupt(name string) string {
	e := f.byName(name)
	if e == nil {
		return ""
	}
	return e.server.corruption(e.facts).What
}

// describeCorruption is the verdict about a corrupt server.
func (p *Assessment) describeCorruption(s Server) string {
	rebuild := fmt.Sprintf("\"failoverd server rebuild %s %s\"", p.Chain.Product, s.Name)
	if s.Seat == Master {
		return fmt.Sprintf("master %s may crash again, for %s. Switch over, and then replace its data: %s", s.Name, p.WhyCorrupt(s.Name), rebuild)
	}
	return fmt.Sprintf("%s is doubted, for %s. To replace its data: %s", s.Name, p.WhyCorrupt(s.Name), rebuild)
}
