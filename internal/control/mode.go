package control

import (
	"context"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

// SetMode sets whether failoverd may act on a product by itself.
func (s *Service) SetMode(ctx context.Context, by requests.Caller, product string, ask api.ModeRequest) error {
	p, err := s.Product(product)
	if err != nil {
		return err
	}
	if err := requests.CheckEpoch(ask.Epoch, p.Chain); err != nil {
		return err
	}
	if ask.Mode != topology.Observe && ask.Mode != topology.Auto {
		return api.BadRequestf("mode %q is not observe or auto", ask.Mode)
	}
	if ask.Mode == topology.Auto && p.Chain.Mode != topology.Auto {
		if err := s.checkManageable(ctx, product); err != nil {
			return err
		}
		if err := s.checkCopyShown(p); err != nil {
			return err
		}
	}
	return s.runner.Commit(ctx, by, journal.Command{Mode: &journal.SetMode{Product: product, Mode: ask.Mode}})
}

// checkManageable returns an error if the chain is unfit for auto mode: its master is unusable, no replica can acknowledge commits, or one
// has a second channel.
func (s *Service) checkManageable(ctx context.Context, product string) error {
	live, err := s.watcher.Live(ctx, product, true)
	if err != nil {
		return requests.InternalError(err)
	}
	seen, master := live.Case.Assess(), live.Case.Chain.Master()
	if facts, _ := seen.Facts(master); facts != nil && facts.Feed != nil && seen.Chain.Site == nil { // a standby was removed and added again
		return requests.RefusedError([]string{master + " is fed by another site, and would be made writable"}).
			WithHelp("make this site its standby with \"failoverd peer set\" and --standby, or remove the channel %s at %s", topology.FeedChannel,
				master)
	}
	for _, server := range seen.Chain.Servers {
		facts, _ := seen.Facts(server.Name)
		if facts == nil || server.Standing == topology.Quarantined || server.Standing == topology.Maintenance {
			continue
		}
		if why := whyChannelsRefused(server, *facts); why != "" {
			return requests.RefusedError([]string{server.Name + " " + why})
		}
	}
	if why := seen.WhyNotAuto(); why != "" {
		return requests.RefusedError([]string{why}).
			WithHelp("\"failoverd doctor %s\" shows what each server lacks and how to repair it", product)
	}
	return nil
}

// SetBrake sets the global brake on automatic failovers: on blocks all, off blocks none, and watch blocks them once many products failed.
func (s *Service) SetBrake(ctx context.Context, by requests.Caller, ask api.BrakeRequest) error {
	until, err := s.endTime(ask.For)
	switch {
	case err != nil:
		return err
	case ask.Mode != journal.BrakeOn && ask.Mode != journal.BrakeOff && ask.Mode != journal.BrakeWatch:
		return api.BadRequestf("mode %q is not on, off or watch", ask.Mode)
	case ask.Mode == journal.BrakeWatch && ask.For != "":
		return api.BadRequestf("for: watch is the rule and lasts")
	case ask.Mode != journal.BrakeWatch && strings.TrimSpace(ask.Reason) == "":
		return api.BadRequestf("reason is missing: others must see why the brake is %s", ask.Mode)
	}
	brake := journal.Brake{Mode: ask.Mode, Actor: by.Actor, Reason: ask.Reason, Until: until}
	err = s.runner.Commit(ctx, by, journal.Command{Brake: &brake, KeepsLonger: !ask.Shorten})
	return explainShortening(err, "brake "+string(ask.Mode), ask.For)
}

// endTime returns now plus a duration such as "30m", or the zero time if length is empty.
func (s *Service) endTime(length string) (time.Time, error) {
	if length == "" {
		return time.Time{}, nil
	}
	d, err := time.ParseDuration(length)
	if err != nil || d <= 0 {
		return time.Time{}, api.BadRequestf("for: %q is not a duration such as 30m or 4h", length)
	}
	return s.clock.Now().Add(d).UTC().Truncate(time.Second), nil
}
