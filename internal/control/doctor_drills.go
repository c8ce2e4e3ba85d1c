package control

import (
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/summary"
)

// drillFinding returns Doctor's finding about a product's drills: passed, failed, overdue or not scheduled. r is the latest report of the
// product's dump service.
func drillFinding(product string, r wire.Report) api.Finding {
	f := api.Finding{Product: product, Server: r.Server, Check: "drill", Level: api.LevelWarn}
	schedule := "drill: {every: 168h, dir: /var/lib/failoverd-dump/drill} in dump.yaml, then systemctl restart failoverd-dump"
	limit := summary.DrillLimitMs(r)
	switch last := r.Drill; {
	case last != nil && !last.Passed:
		f.Found, f.Fix = "the last restore drill failed: "+last.Why, "mend the cause, then failoverd backup drill "+product
	case r.Schedule != nil && r.Schedule.DrillEveryMs == 0:
		f.Found, f.Fix = "no restore drill is scheduled", schedule
	case r.Schedule == nil && (last == nil || last.AgeMs > limit):
		f.Found, f.Fix = fmt.Sprintf("no restore drill has run in the last %d days", limit/(24*time.Hour).Milliseconds()), schedule
	case last == nil:
		f.Found, f.Level = "restore drills are scheduled; the first one has not ended yet", api.LevelOK
	case last.AgeMs > limit && !r.Drilling:
		f.Found, f.Fix = "the scheduled restore drill is overdue", "failoverd backup drill "+product
	default:
		f.Found, f.Level = "the last restore drill passed", api.LevelOK
	}
	if f.Text = f.Found; f.Level != api.LevelOK {
		f.Text += ". Only a drill shows that the backups can be restored"
	}
	return f
}

// baseFindings advises physical bases to a large product that gets none.
func baseFindings(product string, r wire.Report) []api.Finding {
	f := api.Finding{Product: product, Server: r.Server, Check: "physical-base", Level: api.LevelWarn}
	switch is := r.Restorable; {
	case is == nil || is.Takes == nil || r.Newest == nil:
		return nil
	case is.NoBase != "":
		f.Found, f.Fix = "no physical base could be taken: "+is.NoBase, "mend the cause, then systemctl restart failoverd-dump"
	case !is.Bases && !is.Takes.Physical && r.Newest.Bytes >= config.LargeBytes:
		f.Found = "no physical base is scheduled for " + console.Size(r.Newest.Bytes) + " of rows"
		f.Fix = config.OptionalBases + " in dump.yaml, then systemctl restart failoverd-dump"
	case is.Bases && !is.EarlyBases && r.Newest.Bytes >= config.LargeBytes:
		f.Found = "no physical base is taken early, after a large ALTER TABLE or on a busy day"
		f.Fix = "soonest: 2h under base in dump.yaml, then systemctl restart failoverd-dump"
	default:
		return nil
	}
	f.Text = f.Found + ". A recovery takes about " + console.Age(r.Restorable.Takes.Ms) + ", and is fastest from a recent base"
	return []api.Finding{f}
}
