package mutants

// slow are the defects that take a slow server for a dead one.
var slow = []Mutant{
	{Name: "slow-is-dead", Breaks: "A master that still writes a transaction to its binary log is not replaced.",
		Edits: []Edit{{"internal/topology/rules_master.go", "p.masterFlushes(hang) > 0 || ", ""}},
		Kill:  []string{"./internal/test/sim", "-run", "^TestLargeCommitPromotesNobody$"}},
	{Name: "any-growth-is-progress", Breaks: "A master whose sync hangs is replaced although new sessions write to its binary log.",
		Edits: []Edit{{"internal/watcher/probe/flush.go", "flushStep = 1 << 20", "flushStep = 1"}},
		Kill:  []string{"./internal/watcher/probe", "-run", "^TestMasterIsReplacedOnlyWhenItsBinaryLogHasStoppedGrowing$"}},
	{Name: "clients-cut-in-a-transfer", Breaks: "No master is closed while its acker receives a large transaction.",
		Edits: []Edit{{"internal/topology/rules_logins.go", "p.slowestTransfer() != nil", "false"},
			{"internal/topology/rules_stall.go", " || p.receivesLargeTx(acker)", ""}},
		Kill: []string{"./internal/topology", "-run", "^TestSlowButHealthyChainIsLeftAlone$"}},
}
