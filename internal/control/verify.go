package control

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/verify"
)

// Verification returns the progress of the running data comparison of a product, and the latest result.
func (s *Service) Verification(by requests.Caller, product string) (api.VerifyState, error) {
	running := s.verifier.Running(product) // read first: a comparison that ends now is then in the journal
	p, err := s.Product(product)
	if err != nil {
		return api.VerifyState{}, err
	}
	return verifyState(by, p, running), nil
}

// StartVerify starts to compare the replicas' data with the master's. If a comparison is already running, it returns that one's state.
func (s *Service) StartVerify(ctx context.Context, by requests.Caller, product string, ask api.VerifyRequest) (api.VerifyState, error) {
	p, err := s.Product(product)
	if err != nil {
		return api.VerifyState{}, err
	}
	timeout := time.Duration(ask.Timeout)
	switch {
	case ask.Load < 0 || ask.Load > 100:
		return api.VerifyState{}, api.BadRequestf("load: %d is not a percentage from 1 to 100", ask.Load)
	case timeout != 0 && timeout < time.Second:
		return api.VerifyState{}, api.BadRequestf("timeout: %s is less than 1s", timeout)
	case slices.ContainsFunc(ask.Tables, func(n verify.Name) bool { return n.Database == "" || n.Table == "" }):
		return api.VerifyState{}, api.BadRequestf("tables: each needs a database and a table")
	}
	running, started, err := s.verifier.Start(ctx, p, verify.Request{Actor: by.Actor, Via: by.Via, Load: ask.Load, Timeout: timeout,
		Only: verify.PartOf(ask.Tables, ask.Definitions)})
	var denied *verify.DeniedError
	switch {
	case errors.Is(err, verify.ErrNotLeading):
		return api.VerifyState{}, api.ErrNotLeader
	case errors.As(err, &denied):
		return api.VerifyState{}, api.Errorf(api.Refused, "the control account lacks the privileges to compare data").
			WithHelp("run as root at %s: %s", p.Chain.Master(), denied.Grants)
	case err != nil:
		return api.VerifyState{}, api.Errorf(api.Refused, "%s cannot be compared now: %s", product, err).
			WithHelp("\"failoverd explain %s\" shows the state of its servers", product)
	}
	state := verifyState(by, p, running)
	state.Started = started
	return state, nil
}

// CancelVerify stops the running data comparison of a product.
func (s *Service) CancelVerify(by requests.Caller, product string) error {
	if _, err := s.Product(product); err != nil {
		return err
	}
	if !s.verifier.Cancel(product, by.Actor) {
		return api.Errorf(api.Refused, "no comparison of %s is running", product).
			WithHelp("\"failoverd verify %s --last\" shows the latest result", product)
	}
	return nil
}

// verifyState combines the running comparison of the replicas' data with the master's (nil if none) and the latest result in the journal.
// A viewer may not read the data. The panel asks with its watcher's certificate, also for a viewer.
func verifyState(by requests.Caller, p *journal.Product, running *verify.Running) api.VerifyState {
	state := api.VerifyState{Running: running, Last: p.Verification.Reported(), Part: p.VerifiedPart.Reported(), Result: journal.DataUnknown}
	if state.Last != nil {
		state.Result = state.Last.Result()
	}
	if by.Identity.Role == pki.RoleViewer || by.Via == api.ViaPanel {
		state.Withheld = true
		state.Last = state.Last.WithoutContents()
		state.Part = state.Part.WithoutContents()
	}
	return state
}
