package mutants

var ruleCases = []string{"./internal/topology", "-run", "^TestJudgeGivesTheExpectedVerdictForEachCaseFile$"}

// sites has a defect for each safety rule of a product at two sites.
var sites = []Mutant{
	{Name: "inventory-promotes-a-site", Breaks: "The role of a site is in the journal, and no inventory changes it.",
		Edits: []Edit{{"internal/journal/inventory.go",
			"if out.InForce().Durability == topology.Async {",
			"if out.Site = wanted.Site; out.InForce().Durability == topology.Async {"}},
		Kill: []string{"./internal/journal", "-run", "^TestStandbyIsPromotedNeither"}},
	{Name: "hand-over-without-proof", Breaks: "A site hands over only when the peer has executed all that its closed master has.",
		Edits: []Edit{{"internal/promote/reach/site_switch.go", "s.awaitOffered(ctx, facts.Executed)", "s.awaitOffered(ctx, gtidset.Set{})"}},
		Kill:  []string{"./internal/promote/reach", "-run", "^TestHandOverClosesOnly"}},
	{Name: "spent-baton-opens", Breaks: "A standby opens only for a baton above that of its journal.",
		Edits: []Edit{{"internal/topology/rules_site.go", " && baton.Above(site.Baton)", ""}},
		Kill:  ruleCases},
	{Name: "higher-term-is-ignored", Breaks: "A site that sees a higher term at its peer fences itself.",
		Edits: []Edit{{"internal/topology/peer_view.go", "s.Baton.Highest(own).Highest(v.Executed())", "s.Baton.Highest(own)"}},
		Kill:  ruleCases},
	{Name: "standby-acknowledges", Breaks: "A standby acknowledges nothing.",
		Edits: []Edit{{"internal/topology/rules_feed.go", "feed.IO != Off && seen.facts.ReplicaSemiSync", "false"}},
		Kill:  ruleCases},
	{Name: "feed-from-a-semi-sync-master", Breaks: "A standby reads nothing that a failover at the peer may take back.",
		Edits: []Edit{{"internal/topology/peer_view.go", "case writes && !writer.SourceSemiSync:", "case writes:"}},
		Kill:  ruleCases},
	{Name: "surplus-is-dropped-unasked", Breaks: "A fenced site with transactions that its peer lacks waits for a person.",
		Edits: []Edit{{"internal/topology/rules_site.go", ` && p.WhyFenced() == ""`, ""}},
		Kill:  ruleCases},
	{Name: "old-site-replays-out-of-order", Breaks: "After a forced failover the old site executes no older transaction after newer ones.",
		Edits: []Edit{{"internal/journal/site.go", "case p.Open.Plan.Purpose == promote.ForcesSite:", "case false:"}},
		Kill:  []string{"./internal/test/sim", "-run", "^TestSitesStayEqualDespiteTransactionsThatOnlyOneHad$"}},
	{Name: "burned-surplus-is-forgotten", Breaks: "A standby reads what its peer lacked, even if the peer has burned those GTIDs since.",
		Edits: []Edit{{"internal/journal/site.go", "site.Unread.Union(note.Unread).Minus", "site.Unread.Minus"}},
		Kill:  []string{"./internal/test/sim", "-run", "^TestSitesStayEqualDespiteTransactionsThatOnlyOneHad$"}},
}
