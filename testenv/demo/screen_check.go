package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/ledger"
)

const (
	// checkTimeout limits the first attempt of a check. A busy machine needs longer, so it is doubled each time it runs out.
	checkTimeout = 5 * time.Second
	// settleTime is how long the end of the demo waits for a master that can be asked.
	settleTime = 30 * time.Second
)

// askCheck asks for a comparison of the ledgers with the master; one that is asked for already will do.
func (s *screen) askCheck() {
	select {
	case s.checks <- struct{}{}:
	default:
	}
}

// judgeFunc is one attempt to compare the ledgers with the master.
type judgeFunc func(context.Context) (ledger.Verdict, error)

// checkWrites makes the checks that are asked for, each to its end.
func (s *screen) checkWrites(ctx context.Context, judge judgeFunc) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.checks:
		}
		j, err := judgeUntilDone(ctx, judge, func(err error) {
			s.noteCheck(check{trouble: err.Error()}, console.Warn, "cannot check for lost writes yet, and tries again: "+err.Error())
		})
		switch done := (check{lost: len(j.Lost), phantom: len(j.Phantom)}); {
		case err != nil:
			return
		case done.lost+done.phantom > 0:
			s.noteCheck(done, inverse, lossText(j))
		default:
			s.noteCheck(done, console.Good, fmt.Sprintf("checked: all %d acknowledged writes are on the master", j.Acked))
		}
	}
}

func (s *screen) noteCheck(c check, look console.Style, text string) {
	c.at = time.Now()
	s.log(c.at, look, text)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.known.check = c
}

// judgeUntilDone repeats judge until it succeeds or ctx ends. It calls delayed after the first attempt, if that fails.
func judgeUntilDone(ctx context.Context, judge judgeFunc, delayed func(error)) (ledger.Verdict, error) {
	var first sync.Once
	for timeout := checkTimeout; ; {
		limited, cancel := context.WithTimeout(ctx, timeout)
		j, err := judge(limited)
		slow := limited.Err() != nil
		cancel()
		if err == nil || ctx.Err() != nil {
			return j, err
		}
		first.Do(func() { delayed(err) })
		if slow {
			timeout *= 2
		}
		if wait(ctx, gatherEvery); ctx.Err() != nil {
			return j, err
		}
	}
}

func lossText(j ledger.Verdict) string {
	text := fmt.Sprintf("%d acknowledged writes are lost, %d refused writes are there", len(j.Lost), len(j.Phantom))
	if len(j.Lost) > 0 {
		text += ", first " + j.Lost[0]
	}
	return text
}

// judge compares the ledgers as they are with the master. When the master changes
// meanwhile the comparison means nothing, and is an error.
func (s *screen) judge(ctx context.Context) (ledger.Verdict, error) {
	before, err := s.stage.Status(ctx)
	if err != nil {
		return ledger.Verdict{}, err
	}
	var ledgers []ledger.Writes
	for _, w := range s.stage.Webs {
		writes, err := ledger.ReadFile(w.Ledger)
		if err != nil {
			return ledger.Verdict{}, err
		}
		ledgers = append(ledgers, writes)
	}
	master := s.masterOf(before)
	if master == nil {
		return ledger.Verdict{}, errors.New("there is no master")
	}
	j, err := ledger.JudgeServer(ctx, master, ledgers...)
	if err != nil {
		return ledger.Verdict{}, err
	}
	after, err := s.stage.Status(ctx)
	if err != nil {
		return ledger.Verdict{}, err
	}
	if after.Epoch != before.Epoch || (after.Open != nil && after.Open.Plan.Kind.Promotes()) {
		return ledger.Verdict{}, errors.New("the master changes just now")
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.known.product = after
	return j, nil
}

// masterOf is the server that a status has as the master, nil when there is none.
func (s *screen) masterOf(p api.Product) *testenv.Server {
	for _, server := range p.Servers {
		if server.Seat == topology.Master {
			return s.stage.Chain.Server(server.Name)
		}
	}
	return nil
}

// conclude stops the writes, judges them and says what came of the demo. The
// error says that a promise was broken, or that it could not be found out.
func (s *screen) conclude(ctx context.Context, out io.Writer) error {
	fmt.Fprintln(out, "stopping the web servers and looking for lost writes")
	for _, w := range s.stage.Webs {
		if err := w.Stop(); err != nil {
			return err
		}
	}
	s.readWrites(ctx)
	stalled := time.Duration(0)
	for _, w := range s.snapshot().webs {
		stalled = max(stalled, w.silence)
	}
	j, err := s.finalJudgement(ctx, out)
	s.mu.Lock()
	f, gaps := s.known, s.gaps
	s.mu.Unlock()
	fmt.Fprintf(out, "\n%s, epoch %d, %s\n", s.stage.Product, f.product.Epoch, time.Since(f.started).Truncate(time.Second))
	for _, g := range gaps {
		what := "writes stalled"
		if g.moved {
			what = fmt.Sprintf("new master, epoch %d", g.epoch)
		}
		fmt.Fprintf(out, "  %s  %-22s %s without writes\n", time.UnixMicro(g.to).UTC().Format("15:04:05Z"), what,
			console.Took(g.took().Milliseconds()))
	}
	if stalled > silentAfter {
		fmt.Fprintf(out, "  the last %s before the end were without writes\n", console.Took(stalled.Milliseconds()))
	}
	if err != nil {
		return fmt.Errorf("whether writes were lost is not known: %w", err)
	}
	fmt.Fprintf(out, "  writes     %d acknowledged, %d lost, %d failed, %d unknown\n", j.Acked, len(j.Lost), j.Failed, j.Unknown)
	if len(j.Lost)+len(j.Phantom) > 0 {
		return fmt.Errorf("%w: %s", ErrBroken, lossText(j))
	}
	return nil
}

// finalJudgement brings back what the demo broke when the master cannot be asked as things are.
func (s *screen) finalJudgement(ctx context.Context, out io.Writer) (ledger.Verdict, error) {
	defer s.work.Wait()
	ctx, cancel := context.WithTimeout(ctx, settleTime)
	defer cancel()
	return judgeUntilDone(ctx, s.judge, func(err error) {
		fmt.Fprintf(out, "the master cannot be asked yet (%v): bringing back what is down\n", err)
		s.revive(ctx)
	})
}
