package control

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/topology"
)

// ackFor is how long an acknowledgement lasts by default. It outlasts what is past.
const ackFor = "24h"

// Acknowledge silences the present problems of a product, or those of one kind with their effects. What failoverd is at work on has
// nothing to silence. The problems of the installation need a certificate for all products. One that is silent for longer stays so,
// unless ask.Shorten is set.
func (s *Service) Acknowledge(ctx context.Context, by requests.Caller, product string, ask api.AckRequest) (api.AckReply, error) {
	if _, err := s.Product(product); err != nil {
		return api.AckReply{}, err
	}
	if strings.TrimSpace(ask.Reason) == "" {
		return api.AckReply{}, api.BadRequestf("reason is missing: others must see why the problem may wait")
	}
	length := cmp.Or(ask.For, ackFor)
	until, err := s.endTime(length)
	if err != nil {
		return api.AckReply{}, err
	}
	day, _ := s.endTime(ackFor)
	var present summary.Problems
	for _, p := range s.status(ctx, by, api.Filter{Products: []string{product}}).Products {
		present = slices.DeleteFunc(p.Problems(), func(one summary.Problem) bool {
			return one.Level == summary.InProgress || one.Shared && by.IsProductScoped()
		})
	}
	chosen := present.Open()
	if ask.Kind != "" {
		chosen = present.WithEffects(ask.Kind)
	}
	if len(chosen) == 0 {
		return api.AckReply{}, nothingToAcknowledge(product, ask.Kind, present)
	}
	change := journal.Acknowledge{Product: product}
	for i, p := range chosen {
		if p.Acknowledged != nil && !ask.Shorten && topology.EndsEarlier(until, p.Acknowledged.Until) {
			continue
		}
		a := p.Acknowledgement()
		a.Actor = by.Actor
		a.Reason = ask.Reason
		a.Until = until
		if p.Kind.Row().Past {
			a.Until = day
		}
		chosen[i].Acknowledged = &summary.Acknowledged{Actor: a.Actor, Reason: a.Reason, Until: a.Until}
		if p.Shared {
			change.Shared = append(change.Shared, a)
		} else {
			change.Own = append(change.Own, a)
		}
	}
	if len(change.Own)+len(change.Shared) == 0 {
		held := chosen[0].Acknowledged
		shortening := journal.ShorteningError{Asked: until,
			Held: fmt.Sprintf("the acknowledgement by %s (%s), set to last %s", held.Actor, held.Reason, topology.FormatEnd(held.Until))}
		return api.AckReply{}, explainShortening(&shortening, "ack "+product+" "+string(ask.Kind), length)
	}
	return api.AckReply{Problems: chosen}, s.runner.Commit(ctx, by, journal.Command{Acknowledge: &change, KeepsLonger: !ask.Shorten})
}

func nothingToAcknowledge(product string, kind summary.ProblemKind, present summary.Problems) error {
	var kinds []string
	for _, p := range present {
		if !slices.Contains(kinds, string(p.Kind)) {
			kinds = append(kinds, string(p.Kind))
		}
	}
	refusal := api.Errorf(api.Refused, "%s has no problem to acknowledge", product)
	if kind != "" {
		refusal = api.Errorf(api.Refused, "%s has no problem of the kind %q to acknowledge", product, kind)
	}
	if len(kinds) == 0 {
		return refusal.WithHelp("\"failoverd status %s\" shows how it is", product)
	}
	return refusal.WithHelp("name one of its kinds: %s", strings.Join(kinds, ", "))
}

// An acknowledgement ends when its problem has been gone for ackEndsAfter, so that the next fault of that kind pages. The leader looks
// every ackLookEvery while there are any.
const (
	ackEndsAfter = 15 * time.Second
	ackLookEvery = 3 * time.Second
)

// goneSince has the time from which each acknowledged problem has been missing from its list.
type goneSince map[acknowledgedIn]time.Time

type acknowledgedIn struct {
	product string // empty for the installation
	record  journal.Acknowledgement
}

// EndAcknowledgements is the leader's loop that ends the acknowledgements whose problems are over. It runs until term ends.
func (s *Service) EndAcknowledgements(term context.Context) {
	gone := goneSince{}
	for term.Err() == nil {
		gone = s.endAcknowledgements(term, gone)
		s.clock.Await(term, ackLookEvery, func() (bool, <-chan struct{}) { return false, nil })
	}
}

// endAcknowledgements takes one look, and returns what is gone now.
func (s *Service) endAcknowledgements(ctx context.Context, before goneSince) goneSince {
	state, now, gone := s.watcher.State(), s.clock.Now(), goneSince{}
	if s.WebServers.SetLeading(true, now) <= dumpSilenceTimeout { // guards and dump services have yet to report
		return gone
	}
	over := func(product string, records []journal.Acknowledgement, look func() summary.Problems) (ended []journal.Acknowledgement) {
		if records = slices.DeleteFunc(slices.Clone(records), func(a journal.Acknowledgement) bool {
			return !now.Before(a.Until) || summary.ProblemKind(a.Kind).Row().Past
		}); len(records) == 0 {
			return nil
		}
		present := look()
		for _, a := range records {
			if key := (acknowledgedIn{product, a}); present.Lacks(a) {
				if gone[key] = cmp.Or(before[key], now); now.Sub(gone[key]) >= ackEndsAfter {
					ended = append(ended, a)
				}
			}
		}
		return ended
	}
	end := func(product string, ended []journal.Acknowledgement) {
		if len(ended) > 0 { // after an error the next look tries again
			_, _ = s.watcher.Propose(ctx, journal.Command{At: now, Actor: "failoverd",
				EndAcknowledged: &journal.EndAcknowledged{Product: product, Ended: ended}})
		}
	}
	end("", over("", state.Acknowledged, func() summary.Problems { return s.installationStatus(requests.Caller{}, state, now).Problems }))
	for name, p := range state.Products {
		end(name, over(name, p.Acknowledged, func() summary.Problems {
			if all := s.Status(ctx, api.Filter{Products: []string{name}}).Products; len(all) > 0 {
				return all[0].Problems()
			}
			return nil
		}))
	}
	return gone
}
