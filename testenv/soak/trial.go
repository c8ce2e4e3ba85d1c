package soak

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/ledger"
)

const (
	// factsAge is how late status may show a state: a watcher counts as silent after 3 s, and a status probe takes less.
	factsAge = 4 * time.Second
	// hangsShow is factsAge for a disk that hangs: a write to it counts as hanging when it is up to 5 s old.
	hangsShow = 5*time.Second + factsAge
	// mostAdvice is how many commands an operator runs in a row before status must have nothing more to advise.
	mostAdvice = 5
)

// tryStatus reads the status, and loses the host of the master or of an acker. After a yes, writes must return within twice Repair plus
// Detection, and the pause of a client. Then it runs what status advises.
func (r *round) tryStatus(ctx context.Context, s *testenv.Server) error {
	if r.diskFull {
		_ = testenv.Pause(ctx, hangsShow-factsAge) // the next line sees the end of ctx
	}
	p, err := r.readStatus(ctx)
	if err != nil {
		r.Trials.Count(promote.Rehearsal{Answer: topology.Unknown})
		return errors.Join(errNotDone, err)
	}
	said := p.Readiness[len(p.Readiness)-1]
	if i := slices.IndexFunc(p.Readiness, func(one promote.Rehearsal) bool { return one.Server == s.Name }); i >= 0 {
		said = p.Readiness[i]
	}
	lost, err := r.ground.loseHost(ctx, r, r.ground.server(said.Server))
	if err != nil {
		return err
	}
	r.Trials.Count(said)
	limit, waitFor := (2*said.Repair+said.Detection).Std()+writeEvery, hangsShow+time.Second
	if said.Answer == topology.Yes {
		waitFor = limit + standstill
	}
	took, back := r.awaitWrites(ctx, lost, waitFor)
	tried := fmt.Sprintf("status said %s for the host of %s (%s); writes stood for %s, returned: %t", said.Answer, said.Server,
		promised(said), took.Round(10*time.Millisecond), back)
	r.tried = strings.TrimPrefix(r.tried+"; "+tried, "; ")
	r.notef("TRIED %s", tried)
	if said.Answer == topology.Yes && took > limit {
		r.findf(promiseKept, "%s", tried)
	}
	_ = testenv.Pause(ctx, time.Until(lost.Add(factsAge))) // followAdvice sees the end of ctx
	r.followAdvice(ctx, !back)
	return nil
}

func promised(said promote.Rehearsal) string {
	if said.Answer != topology.Yes {
		return said.Why
	}
	return fmt.Sprintf("detection %s, repair %s", said.Detection, said.Repair)
}

// awaitWrites waits until a web server's write is acknowledged that was sent after since, and returns how long after since that was.
func (r *round) awaitWrites(ctx context.Context, since time.Time, atMost time.Duration) (took time.Duration, back bool) {
	for {
		if acked := r.load.writer.Since(since).Where(served); len(acked) > 0 {
			return slices.MinFunc(acked, func(a, b ledger.Write) int { return a.Known.Compare(b.Known) }).Known.Sub(since), true
		}
		if time.Since(since) > atMost || testenv.Pause(ctx, writeEvery) != nil {
			return time.Since(since), false
		}
	}
}

// readStatus returns the leader's status, after it has held that against what the clients saw.
func (r *round) readStatus(ctx context.Context) (api.Product, error) {
	ctx, cancel := context.WithTimeout(ctx, factsAge)
	defer cancel()
	asked := time.Now()
	p, err := r.status(ctx)
	if err != nil {
		return p, err
	}
	if p.Summary == nil || len(p.Readiness) == 0 {
		return p, errors.New("status has no summary or no readiness")
	}
	r.Trials.Levels++
	if finding := judgeLevel(p.Level(), p.Summary.Writes, r.load.writer.Since(asked.Add(-hangsShow)), asked); finding != "" {
		r.findf(statusIsTrue, "%s", finding)
	}
	return p, nil
}

// judgeLevel holds what status said against the writes of the time hangsShow before it was asked for.
func judgeLevel(level summary.Level, said topology.Claim, writes ledger.Writes, asked time.Time) string {
	acked, troubled := false, false
	for _, w := range writes {
		acked = acked || served(w)
		settled := asked.Sub(w.Sent) > time.Second
		troubled = troubled || w.Client == web && (settled && !served(w) || w.Known.Sub(w.Sent) > time.Second)
	}
	switch {
	case !acked && level == summary.Healthy:
		return fmt.Sprintf("no write was acknowledged for %s, and the level is %s", hangsShow, level)
	case !acked && said.Answer == topology.Yes:
		return fmt.Sprintf("no write was acknowledged for %s, and status says that writes work", hangsShow)
	case acked && !troubled && said.Answer == topology.No:
		return fmt.Sprintf("each write was acknowledged for %s, and status says of writes: %s", hangsShow, said.Text)
	}
	return ""
}

// followAdvice runs the advised commands as they are printed. Each must be accepted, and status must then stop advising it. If writes
// stood, they must return in the end, unless status then asks for work at a server.
func (r *round) followAdvice(ctx context.Context, stood bool) {
	var run []string
	for {
		p, err := r.readStatus(ctx)
		if err != nil || p.Summary.Do.Request == nil {
			break
		}
		advised := *p.Summary.Do.Request
		if run = append(run, advised.Command()); len(run) > mostAdvice {
			r.findf(adviceWorks, "status advises one command after the other: %q", run)
			return
		}
		r.tried += fmt.Sprintf("; ran %q", advised.Command())
		if !r.runAdvised(ctx, advised) {
			return
		}
	}
	if run == nil || !stood {
		return
	}
	if _, back := r.awaitWrites(ctx, time.Now(), standstill); !back {
		if p, err := r.readStatus(ctx); err == nil && !p.Summary.Do.Needed {
			r.findf(adviceWorks, "writes stand after %q, and status asks for nothing more: %s", run, describe(p))
		}
	}
}

// runAdvised runs a command as it is printed, and says whether status has then stopped advising it. The facts may change before it runs,
// so its refusal counts only if status goes on advising it.
func (r *round) runAdvised(ctx context.Context, advised promote.Request) (helped bool) {
	r.Trials.Advice++
	refusal := r.command(ctx, argumentsOf(advised)...)
	if refusal == nil && advised.AcceptLoss {
		return false
	}
	patience := standstill
	if refusal != nil {
		patience = factsAge
	}
	err := testenv.Poll(ctx, patience, func(ctx context.Context) error { return r.stillAdvises(ctx, advised) })
	switch {
	case err == nil:
	case refusal != nil:
		r.findf(adviceWorks, "status advised %q, which failed: %s", advised.Command(), oneLine(refusal.Error()))
	default:
		r.findf(adviceWorks, "status advised %q, which has not helped: %v", advised.Command(), err)
	}
	return err == nil
}

// argumentsOf makes a dry run of a command that accepts a loss of data: that is a person's decision.
func argumentsOf(advised promote.Request) []string {
	switch {
	case advised.AcceptLoss:
		return strings.Fields(advised.DryRun())[1:]
	case slices.Contains([]promote.Verb{promote.VerbResume, promote.VerbBrakeWatch, promote.VerbBrakeOff}, advised.Verb): // they do not ask
		return strings.Fields(advised.Command())[1:]
	}
	return append(strings.Fields(advised.Command())[1:], "--yes")
}

func (r *round) stillAdvises(ctx context.Context, advised promote.Request) error {
	p, err := r.status(ctx)
	if err == nil && p.Summary != nil && p.Summary.Do.Request != nil && *p.Summary.Do.Request == advised {
		return errors.New(p.Summary.Do.Text)
	}
	return err
}
