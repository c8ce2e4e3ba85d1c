package soak

import (
	"context"
	"slices"
	"time"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/ledger"
	"github.com/failoverd/failoverd/testenv/soak/twin"
)

// checkTwin holds the master and the candidate against the twin. It returns a moment at which they all had the same writes.
func (r *round) checkTwin(ctx context.Context) (moment time.Time) {
	ctx, cancel := context.WithTimeout(ctx, stepAtMost)
	defer cancel()
	moment, err := r.compareWithTwin(ctx)
	if err != nil {
		r.findf(likeTheTwin, "status says healthy, but the servers cannot be held against the twin: %v", err)
	}
	return moment
}

func (r *round) compareWithTwin(ctx context.Context) (moment time.Time, err error) {
	lines, binding := r.ground.meant()
	if err := r.twin.Configure(ctx, lines); err != nil {
		return moment, err
	}
	writer, err := r.ground.writer(ctx)
	if err != nil {
		return moment, err
	}
	if err := r.feedTwin(ctx, writer); err != nil { // the application waits only for the rest
		return moment, err
	}
	r.notef("the twin is ready")
	defer r.load.hold()()
	defer r.load.writer.Hold()()
	if err := r.feedTwin(ctx, writer); err != nil {
		return moment, err
	}
	topics := []twin.Topic{twin.Data, twin.Times}
	if next := r.inSeat(candidate); slices.Contains(r.trusted(), next) {
		if err := awaitSameWrites(ctx, writer, next); err != nil {
			return moment, err
		}
		if err := r.askLikeTwin(ctx, likeTheTwin, "the candidate "+next.Name, r.asked(next), topics...); err != nil {
			return moment, err
		}
	}
	if binding {
		topics = append(topics, twin.Settings)
	}
	moment = time.Now().Truncate(time.Microsecond)
	return moment, r.askLikeTwin(ctx, likeTheTwin, "the master "+writer.Name, r.asked(writer), topics...)
}

func (r *round) asked(s *testenv.Server) twin.Asked {
	return twin.Asked{Server: s, Dial: r.ground.dial()}
}

func awaitSameWrites(ctx context.Context, master, replica *testenv.Server) error {
	executed, err := master.Executed(ctx)
	if err != nil {
		return err
	}
	return replica.AwaitApplied(ctx, executed)
}

// feedTwin gives the twin the acknowledged writes. Only the master knows what became of those without an answer.
func (r *round) feedTwin(ctx context.Context, master *testenv.Server) error {
	history := r.era().writes(r.load.writer.Writes())
	ids, err := ledger.IDs(ctx, master.DB())
	if err != nil {
		return err
	}
	unanswered := history.Where(func(w ledger.Write) bool { return w.Outcome == ledger.Unknown })
	return r.twin.Receive(ctx, slices.Concat(history.Acked(), unanswered.Among(ids)))
}

func (r *round) askLikeTwin(ctx context.Context, q Question, who string, s twin.Asked, topics ...twin.Topic) error {
	differences, err := r.twin.Differences(ctx, s, topics...)
	for _, difference := range differences {
		r.findf(q, "%s differs in %s", who, difference)
	}
	return err
}

// frozenFor is shorter than any of failoverd's timeouts.
const frozenFor = 300 * time.Millisecond

// checkCommitsWait sees that a commit waits while no replica can acknowledge it, if status says protected. Status gets the time to notice.
func (r *round) checkCommitsWait(ctx context.Context) {
	if !r.commitPassesThoughProtected(ctx) {
		return
	}
	_ = testenv.Pause(ctx, noticed) // Run sees the end of ctx
	if r.commitPassesThoughProtected(ctx) {
		r.findf(commitsWait, "status says protected, and %s acknowledges commits while all other servers are frozen", r.inSeat(master).Name)
	}
}

func (r *round) commitPassesThoughProtected(ctx context.Context) bool {
	if !r.said().protected(time.Now()) {
		return false
	}
	thaw := r.ground.freezeAllBut(r.inSeat(master))
	defer thaw()
	return r.load.insert(ctx, "frozen", r.load.target(), frozenFor) == nil
}
