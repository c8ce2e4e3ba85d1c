package api

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/host/dial"
	"github.com/failoverd/failoverd/internal/host/retry"
)

// leaderSearch is the state of one request that tries watcher after watcher until the leader answers.
type leaderSearch struct {
	*Client
	exchange
	// named holds the base URLs of further watchers, learned from watchers without a leader.
	named []string
	// alone is the best reply of a watcher that does not lead. It is used if no leader is found.
	alone *reply
	// down holds the error of each host that did not answer in this round, so that a frozen leader is waited for only once.
	down map[string]error
}

// do sends the request and decodes the response. While no watcher answers or leads, it retries for up to RetryFor.
func (c *Client) do(ctx context.Context, e exchange) error {
	defer c.makePrintable(e.out)
	s, giveUp := &leaderSearch{Client: c, exchange: e}, time.Now().Add(c.RetryFor)
	for {
		err := s.tryEachWatcher(ctx)
		if !IsRetryable(err) {
			return err
		}
		settles := s.alone != nil && !c.SeeksLeader
		if !settles && time.Now().Before(giveUp) && retry.Sleep(ctx, 200*time.Millisecond) {
			continue
		}
		if s.alone == nil || errors.Is(ctx.Err(), context.Canceled) {
			return err
		}
		if c.OnLeaderless != nil {
			c.OnLeaderless(s.alone.leaderless)
		}
		return s.decode(*s.alone)
	}
}

// IsRetryable reports whether err means that no watcher or no leader was reachable. Such a request has changed nothing.
func IsRetryable(err error) bool {
	return errors.Is(err, ErrUnreachable) || errors.Is(err, ErrNoQuorum)
}

// tryEachWatcher sends the request to each watcher in turn. It moves on only if one is unreachable or cannot redirect to the leader.
func (s *leaderSearch) tryEachWatcher(ctx context.Context) error {
	var failures []string
	var noQuorum error
	s.down = map[string]error{}
	given := s.watchers()
	for _, watcher := range given { // any of them may lead next
		dial.PrefetchURL(watcher)
	}
	first := int(s.first.Load())
	for i := 0; i < len(given)+len(s.named); i++ {
		at := (first + i) % len(given)
		base := given[at]
		if i >= len(given) {
			base = s.named[i-len(given)]
		}
		r, err := s.followRedirects(ctx, base+s.path)
		if i < len(given) && s.down[hostOf(base)] != nil && !errors.Is(ctx.Err(), context.Canceled) {
			s.first.Store(int32((at + 1) % len(given))) // also for a caller whose time is used up by one frozen watcher
		}
		s.addPeers(r.peers, given)
		switch {
		case errors.Is(err, ErrUnreachable):
			failures = append(failures, unreachableReason(err))
		case err != nil:
			return err
		case errors.Is(r.refusal, ErrNoQuorum):
			noQuorum = r.refusal
		case r.leaderless != "":
			if s.alone == nil || r.refusal == nil {
				s.alone = &r
			}
		default:
			if i < len(given) {
				s.first.Store(int32(at))
			}
			return s.decode(r)
		}
		if ctx.Err() != nil {
			break
		}
	}
	return cmp.Or(noQuorum, fmt.Errorf("%w: %s", ErrUnreachable, strings.Join(failures, "; ")))
}

// addPeers adds peers, which a leaderless watcher has named, to the watchers to try. It skips those in given, the configured addresses.
func (s *leaderSearch) addPeers(peers, given []string) {
	for _, peer := range peers {
		isNew := !slices.Contains(given, peer) && !slices.Contains(s.named, peer)
		if s.SeeksLeader && isNew && len(s.named) < maxNamed && strings.HasPrefix(peer, "https://") == (s.tlsConfig() != nil) {
			s.named = append(s.named, peer)
		}
	}
}

// followRedirects sends the request to one watcher and follows redirects to the leader. The error says why no reply came.
func (s *leaderSearch) followRedirects(ctx context.Context, address string) (r reply, err error) {
	asked := hostOf(address)
	for range maxHops {
		host := hostOf(address)
		if err = s.down[host]; err == nil {
			r, err = s.roundTrip(ctx, address, s.exchange)
		}
		if errors.Is(err, ErrUnreachable) {
			s.down[host] = err
			if host != asked {
				err = fmt.Errorf("%w: %s refers to the leader at %s", ErrUnreachable, asked, unreachableReason(err))
			}
		}
		if err != nil || r.next == "" {
			return r, err
		}
		address = r.next
	}
	return reply{refusal: &Error{Code: NoQuorum, Message: "the watchers do not agree on who leads", Help: HelpNoQuorum}}, nil
}

// decode returns the error in a reply, if it has one. Otherwise it decodes the reply's body into e.out.
func (e exchange) decode(r reply) error {
	if r.refusal != nil || e.out == nil {
		return r.refusal
	}
	if err := json.Unmarshal(r.body, e.out); err != nil {
		return fmt.Errorf("%s did not answer as a watcher does, check its address: %w", r.host, err)
	}
	return nil
}

// unreachableReason returns the text of an ErrUnreachable without the prefix "no watcher answers: ".
func unreachableReason(err error) string {
	return strings.TrimPrefix(err.Error(), ErrUnreachable.Error()+": ")
}

// hostOf returns the host:port of a URL.
func hostOf(address string) string {
	if u, err := url.Parse(address); err == nil {
		return u.Host
	}
	return address
}
