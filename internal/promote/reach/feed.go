package reach

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// A new feed is probed every feedConnectEvery until it runs, for feedConnectTimeout at most.
const (
	feedConnectEvery   = 50 * time.Millisecond
	feedConnectTimeout = 3 * time.Second
)

// attachFeed makes a standby's master replicate from a host of the peer. Semi-sync's replica flag covers all channels, so it is switched
// off first: the standby would acknowledge for the peer.
func attachFeed(ctx context.Context, s stepContext) (string, error) {
	if _, err := keepClosed(ctx, s); err != nil {
		return "", err
	}
	if _, err := detachFromSource(ctx, s); err != nil {
		return "", err
	}
	server, facts, err := s.probe(ctx)
	if err != nil {
		return "", err
	}
	site := s.chain.Site
	if !slices.ContainsFunc(site.SafeSources(s.AskPeer(ctx, s.chain), facts.HeldWithFeed()), func(h topology.PeerHost) bool {
		return h.Addr == s.step.Source
	}) {
		return "", fmt.Errorf("%s cannot feed this site any more", s.step.Source)
	}
	if err := server.Feed(ctx, topology.PeerServer(s.step.Source), site.Peer); err != nil {
		return "", err
	}
	for waited := time.Duration(0); waited < feedConnectTimeout; waited += feedConnectEvery {
		if err := s.Pause(ctx, feedConnectEvery); err != nil {
			return "", err
		}
		switch facts, err = server.Status(ctx); {
		case err != nil:
			return "", err
		case facts.Feed == nil:
		case facts.Feed.SQLError != "":
			return "", fmt.Errorf("%w: %s", errApplierStuck, facts.Feed.ApplierFault())
		case facts.Feed.IO == topology.On:
			return "", nil
		case facts.Feed.IOError != "":
			return "", errors.New(facts.Feed.IOError)
		}
	}
	return "", fmt.Errorf("%s has not connected within %s", s.step.Server, feedConnectTimeout)
}

// stopFeed stops the feed's receiver at a standby's master, whose relay log may be all that is left of the peer. Any other server loses
// its feed.
func stopFeed(ctx context.Context, s stepContext) (string, error) {
	server, facts, err := s.probe(ctx)
	switch {
	case err != nil || facts.Feed == nil:
		return "", err
	case s.chain.Standby() && s.step.Server == s.chain.Master():
		return "", server.StopFeed(ctx)
	}
	return "", server.DropFeed(ctx)
}

// withoutFeed removes the feed of a server that is not a standby's master any more, or was cloned from one. It returns the facts
// afterwards.
func withoutFeed(ctx context.Context, server Server, facts topology.Facts) (topology.Facts, error) {
	if facts.Feed == nil {
		return facts, nil
	}
	if err := server.DropFeed(ctx); err != nil {
		return facts, err
	}
	return server.Status(ctx)
}

// endFeed lets the step's server execute all that its feed has received, and removes the feed. A Lossy step gives up what cannot be
// executed. It returns a history message.
func endFeed(ctx context.Context, s stepContext) (string, error) {
	server, err := s.stepServer()
	if err != nil {
		return "", err
	}
	if err := server.StopFeed(ctx); err != nil {
		return "", err
	}
	facts, err := server.Status(ctx)
	if err != nil || facts.Feed == nil {
		return "", err
	}
	pending := facts.Feed.Received.Minus(facts.Executed)
	switch {
	case pending.Empty():
		return "", server.DropFeed(ctx)
	case facts.Feed.SQLError != "" && s.step.Lossy:
		return fmt.Sprintf("%s could not be executed: %s", pending, facts.Feed.ApplierFault()), server.DropFeed(ctx)
	case facts.Feed.SQLError != "":
		return "", fmt.Errorf("the feed of %s: %w: %s", s.step.Server, errApplierStuck, facts.Feed.ApplierFault())
	case facts.Feed.SQL != topology.On:
		if err := server.StartFeedApplier(ctx); err != nil {
			return "", err
		}
	}
	_, err = waitUnblocking(ctx, server, handoverTimeout, func(slice time.Duration) error { return server.WaitExecuted(ctx, pending, slice) })
	if errors.Is(err, topology.ErrNotYet) {
		if now, err := server.Status(ctx); err == nil && s.step.Lossy && feedSkipped(facts, now) {
			return fmt.Sprintf("the applier has skipped %s", pending), server.DropFeed(ctx)
		}
		return "", fmt.Errorf("%s executes %s of its feed: %w", s.step.Server, topology.Transactions(pending.Count()), topology.ErrUnderway)
	} else if err != nil {
		return "", err
	}
	return "applied the rest of its feed", server.DropFeed(ctx)
}

// feedSkipped reports whether the feed's applier had nothing to do from one probe to the next. What it has not executed then, it never
// will: MySQL skips the transactions that have the server's own server_id.
func feedSkipped(before, after topology.Facts) bool {
	idle := func(feed *topology.Link) bool {
		return feed != nil && feed.Idle && feed.SQL == topology.On && feed.Delay == 0
	}
	return idle(before.Feed) && idle(after.Feed) && before.Executed.Contains(after.Executed)
}

// keepClosed makes a standby's master read-only and without semi-sync. It cuts clients off only if one could still be told of a commit.
func keepClosed(ctx context.Context, s stepContext) (topology.Facts, error) {
	server, facts, err := s.probe(ctx)
	switch {
	case err != nil:
	case !facts.ReadOnly || facts.Offline || facts.Source.Waiting > 0:
		_, err = fenceServer(ctx, s)
	default:
		if !facts.SuperReadOnly {
			err = server.SetSuperReadOnly(ctx, true)
		}
		if err == nil {
			err = setAckCount(ctx, server, facts, 0)
		}
	}
	return facts, err
}
