package control

import (
	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/summary"
)

// drillFinding returns Doctor's finding about a product's drills: passed, failed, overdue or impossible. r is the latest report of the
// product's dump service.
func drillFinding(product string, r wire.Report) api.Finding {
	f := api.Finding{Product: product, Server: r.Server, Check: "drill", Level: api.LevelWarn}
	scheduled := r.Schedule != nil && r.Schedule.DrillEveryMs > 0
	switch last := r.Drill; {
	case last != nil && !last.Passed:
		f.Found, f.Fix = "the last restore drill failed: "+last.Why, "mend the cause, then failoverd backup drill "+product
	case r.Restorable != nil && r.Restorable.NoDrill != "":
		f.Found, f.Fix = "no restore drill can run: "+r.Restorable.NoDrill, "mend the cause, then systemctl restart failoverd-dump"
	case last == nil && !scheduled:
		f.Found, f.Level = "restore drills run only on request", api.LevelOK
	case last == nil:
		f.Found, f.Level = "restore drills are scheduled; the first one has not ended yet", api.LevelOK
	case last.AgeMs > summary.DrillLimitMs(r) && !r.Drilling:
		f.Found, f.Fix = "the restore drill is overdue", "failoverd backup drill "+product
	default:
		f.Found, f.Level = "the last restore drill passed", api.LevelOK
	}
	if f.Text = f.Found; f.Level != api.LevelOK {
		f.Text += ". Only a drill shows that the backups can be restored"
	}
	return f
}

// baseFindings returns a finding if the latest physical base could not be taken.
func baseFindings(product string, r wire.Report) []api.Finding {
	is := r.Restorable
	if is == nil || is.Takes == nil || is.NoBase == "" {
		return nil
	}
	f := api.Finding{Product: product, Server: r.Server, Check: "physical-base", Level: api.LevelWarn,
		Found: "no physical base could be taken: " + is.NoBase, Fix: "mend the cause, then systemctl restart failoverd-dump"}
	f.Text = f.Found + ". A recovery takes about " + console.Age(is.Takes.Ms) + ", and is fastest from a recent base"
	return []api.Finding{f}
}
