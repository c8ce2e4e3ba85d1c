package topology

// CLONE leaves the recipient's doublewrite files in place, and a later crash recovery can copy their pages, which are of the erased data,
// into the new tables. "failoverd rewind" removes the files before the start that completes a clone. The journal names the clone after
// which InnoDB was seen to make new ones. After any other clone, each crash is a reason for doubt: neither time nor a crash clears them.

// crashDoubt returns a Suspicion if the server has recovered from a crash, not yet recorded, with doublewrite files that may be older than
// its clone. Otherwise it returns nil.
func (s Server) crashDoubt(f *Facts) *Suspicion {
	if c := f.Clone; c == nil || c.Crashed == "" || c.Crashed == s.DoubtedCrash || c.Begun == s.CleanClone {
		return nil
	}
	return &Suspicion{Why: "it crashed with doublewrite files that may be older than its clone, which can bring erased pages back"}
}

// doublewriteFindings returns what the journal should record as the server's CleanClone and DoubtedCrash.
func (s Server) doublewriteFindings(f *Facts) (cleanClone, doubtedCrash string) {
	cleanClone, doubtedCrash = s.CleanClone, s.DoubtedCrash
	if s.crashDoubt(f) != nil {
		doubtedCrash = f.Clone.Crashed
	}
	if f.Clone != nil && f.Clone.NewDoublewrite {
		cleanClone = f.Clone.Begun
	}
	return cleanClone, doubtedCrash
}

// MasterDoubted reports whether the master has had such a crash, and was not found equal to its replicas since. It keeps its role.
func (p *Assessment) MasterDoubted() bool {
	return p.master.Doubt != nil && p.master.DoubtedCrash != "" && !p.Chain.Standby() && p.Difference == nil
}
