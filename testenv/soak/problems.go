package soak

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/testenv"
)

// problemsEndWithin is how long a problem may outlast its cause. The dump service looks at its stores once a minute.
const problemsEndWithin = 90 * time.Second

// checkProblemsEnd finds the problems that stay although everything is mended. It acknowledges the past, as an operator would.
func (r *round) checkProblemsEnd(ctx context.Context) {
	err := testenv.Poll(ctx, problemsEndWithin, func(ctx context.Context) (stay error) {
		p, err := r.status(ctx)
		if err != nil {
			return err
		}
		if len(p.Problems().Of(summary.Loss)) > 0 {
			return errors.Join(errors.New("a loss is listed after its acknowledgement"),
				r.command(ctx, "ack", product, string(summary.Loss), "--reason", "soak"))
		}
		for _, problem := range p.Problems() {
			if problem.Kind != summary.ServersDiffer || !r.stage.unlike {
				stay = errors.Join(stay, fmt.Errorf("%s: %s %s", problem.Kind, problem.Text, problem.Detail))
			}
		}
		return stay
	})
	if err != nil {
		r.findf(problemsEnd, "everything is mended, and a problem stays %v", err)
	}
}

// checkNobodyPaged finds the incidents that began in a round in which nothing was done.
func (r *round) checkNobodyPaged() {
	if slices.ContainsFunc(r.Script, func(s Step) bool { return s.Operation != "" }) {
		return
	}
	for _, n := range r.stage.pager.Since(r.began) {
		r.findf(alarmHasCause, "nothing was done, and somebody was notified: %s: %s", n.Subject, n.Happened)
	}
}
