package probe

import (
	"context"
	"time"
)

// heartbeat is the state of a watcher's periodic test writes to its own row at the master, one at a time. The prober's lock guards it.
type heartbeat struct {
	ended bool          // true once heartbeats have stopped for good
	every time.Duration // the interval; 0 while heartbeats are off
	stop  context.CancelFunc
	// again cancels the current write and resends it. A write that the network delayed tells nothing about the server. After a partition, TCP
	// may wait as long as the partition lasted before it uses an old connection again.
	again context.CancelFunc
}

// setHeartbeatInterval starts, changes or, with 0, stops the heartbeat writes. After a stop, only writes already sent can still commit.
func (s *serverProber) setHeartbeatInterval(ctx context.Context, every time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.beats.ended || every == s.beats.every {
		return
	}
	if s.beats.stop != nil {
		s.beats.stop()
	}
	s.beats = heartbeat{every: every}
	s.seen.ResetHeartbeats(every)
	if every > 0 {
		ctx, s.beats.stop = context.WithCancel(ctx)
		s.writers.Go(func() { s.runHeartbeats(ctx, every) })
	}
}

// endHeartbeats stops the heartbeat writes for good, and waits for the one in flight.
func (s *serverProber) endHeartbeats() {
	s.mu.Lock()
	if s.beats.stop != nil {
		s.beats.stop()
	}
	s.beats = heartbeat{ended: true}
	s.seen.ResetHeartbeats(0)
	s.mu.Unlock()
	s.writers.Wait()
}

// runHeartbeats writes heartbeats until ctx ends. It waits without limit for an answer, and repeats a write whose connection was lost.
func (s *serverProber) runHeartbeats(ctx context.Context, every time.Duration) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	pending, stopExplaining := false, func() {}
	defer func() { stopExplaining() }()
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		}
		write, again := context.WithCancel(ctx)
		if !s.recordHeartbeatSent(ctx, again) {
			again()
			return
		}
		if !pending {
			stopExplaining = s.explainWait(ctx)
		}
		answered, err := s.probe.Beat(write, s.watcher)
		again()
		if pending = !answered; answered {
			stopExplaining()
			s.recordHeartbeatReply(ctx, err)
		}
		timer.Reset(every)
	}
}

// recordHeartbeatSent records that a heartbeat write is in flight. It returns false if heartbeats were stopped. again cancels that write,
// so that it is sent anew.
func (s *serverProber) recordHeartbeatSent(ctx context.Context, again context.CancelFunc) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ctx.Err() != nil {
		return false
	}
	s.seen.BeatSent(time.Now())
	s.beats.again = again
	return true
}

// recordHeartbeatReply records that the server has answered all heartbeat writes sent so far.
func (s *serverProber) recordHeartbeatReply(ctx context.Context, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ctx.Err() == nil { // else the note would be about the heartbeats that came after
		s.seen.BeatAnswered(err)
	}
}
