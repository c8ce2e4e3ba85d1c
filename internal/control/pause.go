package control

import (
	"context"
	"errors"
	"strings"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

// Pause suspends a product's automatic failovers and repairs until Resume, or for ask.For. Repairs that unblock commits still run.
func (s *Service) Pause(ctx context.Context, by requests.Caller, product string, ask api.PauseRequest) (api.PauseReply, error) {
	p, err := s.Product(product)
	if err != nil {
		return api.PauseReply{}, err
	}
	if err := requests.CheckEpoch(ask.Epoch, p.Chain); err != nil {
		return api.PauseReply{}, err
	}
	if strings.TrimSpace(ask.Reason) == "" {
		return api.PauseReply{}, api.BadRequestf("reason is missing: others must see why the product is paused")
	}
	until, err := s.endTime(ask.For)
	if err != nil {
		return api.PauseReply{}, err
	}
	change := journal.SetPause{Product: product, Pause: &topology.Pause{Actor: by.Actor, Reason: ask.Reason, Until: until}}
	if err := s.runner.Commit(ctx, by, journal.Command{Pause: &change, KeepsLonger: !ask.Shorten}); err != nil {
		return api.PauseReply{}, explainShortening(err, "pause "+product, ask.For)
	}
	return s.pauseReply(p.Chain), nil
}

// Resume ends a product's pause, so that automatic failovers and repairs run again.
func (s *Service) Resume(ctx context.Context, by requests.Caller, product string) (api.PauseReply, error) {
	p, err := s.Product(product)
	if err != nil {
		return api.PauseReply{}, err
	}
	if p.Chain.Pause == nil {
		return s.pauseReply(p.Chain), nil
	}
	if err := s.runner.Commit(ctx, by, journal.Command{Pause: &journal.SetPause{Product: product, Ends: p.Chain.Pause}}); err != nil {
		return api.PauseReply{}, err
	}
	return s.pauseReply(p.Chain), nil
}

// pauseReply names the pause that the chain had before the request, unless its time was over.
func (s *Service) pauseReply(before topology.Chain) api.PauseReply {
	if !before.Paused(s.clock.Now()) {
		return api.PauseReply{OK: true}
	}
	return api.PauseReply{OK: true, Former: before.Pause}
}

// explainShortening gives a *journal.ShorteningError the command that shortens on purpose. words and length are those of the request.
// Any other error is returned as it is.
func explainShortening(err error, words, length string) error {
	shortening, is := errors.AsType[*journal.ShorteningError](err)
	if !is {
		return err
	}
	refusal := requests.RefusedError([]string{shortening.Error()})
	refusal.Shortens = true
	return refusal.WithHelp("if it is to end earlier: \"failoverd %s --for %s --shorten --reason TEXT\"", words, length)
}
