package soak

import (
	"context"
	"errors"
	"regexp"
	"slices"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/summary"
)

// The commands that status advises about differences. The second one prints SQL that ends them.
const compares, printsRepairs = "failoverd verify shop", "failoverd verify shop --last"

// obey runs the command that status prints. Where that prints none, it does what the manual says. The DBA trusts the master, and so
// consents to a rebuild: the twin finds out whether that was right.
func (g *hostsGround) obey(ctx context.Context, r *round) {
	p := r.product()
	if p.Open != nil || p.Summary == nil {
		return
	}
	do := p.Summary.Do
	holdDown := slices.ContainsFunc(p.Readiness, func(one promote.Rehearsal) bool { return one.Obstacle == promote.ObstacleHoldDown })
	switch advised := do.Request; {
	case advised != nil && !advised.AcceptLoss && !do.Chosen:
		r.runAdvised(ctx, *advised)
	case advised != nil && advised.Verb == promote.VerbRebuild && r.unfinished.Load() == 0:
		_ = r.command(ctx, append(wordsOf(advised.Command()), "--yes")...) // its refusal is in the timeline
	case do.Command == printsRepairs:
		r.notef("repaired by the printed SQL: %v", r.runRepairs(ctx))
	case do.Command == compares && do.Needed && r.unfinished.Load() == 0:
		_ = r.verify(ctx, nil) // what it finds is in the next status
	case holdDown && whole(p):
		if r.said().lasted(wholeFor, func(c claim) bool { return c.atWork > 0 }) { // the judge has seen it
			_ = r.command(ctx, "switchover", product, "--yes", "--reason", "ends the hold-down") // its refusal is in the timeline
		}
	case r.unfinished.Load() == 0:
		r.repairServers(ctx)
	}
}

// repairHead is the comment that says where the SQL below it is to be run. It names no server for the master.
var repairHead = regexp.MustCompile(`(?m)^-- (?:.*run as root in the mysql client at (\w+):|Run as root at the master.*)$`)

// runRepairs pastes each printed script into the mysql client at its server, and compares again.
func (r *round) runRepairs(ctx context.Context) (failed error) {
	printed, _ := r.output(ctx, wordsOf(printsRepairs)...) // it exits with 1 while the data differs
	scripts := repairHead.Split(regexp.MustCompile(`(?s)\n-- Then: .*`).ReplaceAllString(printed, ""), -1)[1:]
	for i, head := range repairHead.FindAllStringSubmatch(printed, -1) {
		at := r.inSeat(master)
		if head[1] != "" {
			at = r.ground.server(head[1])
		}
		if at == nil {
			return errors.New("status names no master")
		}
		failed = errors.Join(failed, r.typeAt(ctx, r.hosts.machine(at.Name).Host, "mysql <<'END-OF-SQL'\n"+scripts[i]+"\nEND-OF-SQL"))
	}
	return errors.Join(failed, r.verify(ctx, nil))
}

// drillIfAsked repeats a test restore that an operation has made fail.
func (r *round) drillIfAsked(ctx context.Context) {
	if len(r.product().Problems().Of(summary.DrillFailed)) == 0 {
		return
	}
	if err := r.typeAt(ctx, r.hosts.dumpHost().Host, "failoverd backup drill shop"); err != nil {
		r.findf(adviceWorks, "everything is mended, and the test restore that status advises fails: %.600s", oneLine(err.Error()))
	}
}
