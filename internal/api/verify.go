package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/verify"
)

// VerifyRequest asks for a comparison of the replicas' data with the master's.
type VerifyRequest struct {
	// Load is the percentage of the time in which the master is read, 50 when 0.
	Load int `json:"load,omitempty"`
	// Timeout is how long a lagging replica or a busy table is waited for, a minute when 0.
	Timeout topology.Duration `json:"timeout,omitempty"`
}

// VerifyState has a product's comparison that is under way and the latest that ended. Each is nil when there is none.
type VerifyState struct {
	Running *VerifyProgress `json:"running,omitempty"`
	// Started says that the request has started Running.
	Started bool                  `json:"started,omitempty"`
	Last    *journal.Verification `json:"last,omitempty"`
	// Result is that of Last for all replicas together, unknown without one.
	Result journal.Equality `json:"result"`
}

// VerifyProgress is how far a comparison is.
type VerifyProgress = verify.Running

func (h *handler) readVerify(_ context.Context, c *call) (any, error) {
	running := h.verifier.Running(c.request.PathValue("product")) // first: one that ends now is in the journal then
	_, p, err := h.product(c)
	if err != nil {
		return nil, err
	}
	return verifyState(p, running), nil
}

func (h *handler) startVerify(ctx context.Context, c *call) (any, error) {
	name, p, err := h.product(c)
	if err != nil {
		return nil, err
	}
	var ask VerifyRequest
	if err := c.body(&ask); err != nil {
		return nil, err
	}
	timeout := time.Duration(ask.Timeout)
	switch {
	case ask.Load < 0 || ask.Load > 100:
		return nil, badRequest("load: %d is not a percentage from 1 to 100", ask.Load)
	case timeout != 0 && timeout < time.Second:
		return nil, badRequest("timeout: %s is less than 1s", timeout)
	}
	running, started, err := h.verifier.Start(ctx, p, verify.Order{Actor: c.actor, Via: c.via, Load: ask.Load, Timeout: timeout})
	var denied *verify.DeniedError
	switch {
	case errors.Is(err, verify.ErrNotLeading):
		return nil, ErrNotLeader
	case errors.As(err, &denied):
		return nil, &Error{Code: Refused, Message: "the control account lacks the privileges to compare data",
			Help: fmt.Sprintf("run as root at %s: %s", p.Chain.Master(), denied.Grants)}
	case err != nil:
		return nil, &Error{Code: Refused, Message: fmt.Sprintf("%s cannot be compared now: %s", name, err),
			Help: fmt.Sprintf("\"failoverd explain %s\" shows the state of its servers", name)}
	}
	state := verifyState(p, running)
	state.Started = started
	return state, nil
}

func (h *handler) cancelVerify(_ context.Context, c *call) (any, error) {
	name, _, err := h.product(c)
	if err != nil {
		return nil, err
	}
	if !h.verifier.Cancel(name, c.actor) {
		return nil, &Error{Code: Refused, Message: fmt.Sprintf("no comparison of %s is running", name),
			Help: fmt.Sprintf("\"failoverd verify %s --last\" shows the latest result", name)}
	}
	return Ack{OK: true}, nil
}

func verifyState(p *journal.Product, running *VerifyProgress) VerifyState {
	state := VerifyState{Running: running, Last: p.Verification, Result: journal.DataUnknown}
	if state.Last != nil {
		state.Result = state.Last.Result()
	}
	return state
}

// Verify starts a comparison, unless one is under way.
func (c *Client) Verify(ctx context.Context, product string, ask VerifyRequest) (out VerifyState, err error) {
	err = c.post(ctx, productPath(product, "verify"), ask, &out)
	return out, err
}

// Verification says how far a comparison is, and how the latest ended.
func (c *Client) Verification(ctx context.Context, product string) (out VerifyState, err error) {
	err = c.get(ctx, productPath(product, "verify"), nil, &out)
	return out, err
}

// CancelVerify ends the comparison that is under way.
func (c *Client) CancelVerify(ctx context.Context, product string) error {
	return c.do(ctx, exchange{method: http.MethodDelete, path: productPath(product, "verify"), changes: true})
}
