package server

import (
	"cmp"
	"context"
	"math"
	"strconv"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/journal"
)

// ErrantArchive reads saved errant transactions from the object stores.
type ErrantArchive interface {
	// Savings lists what the stores have of a product, and what its history entries tell of.
	Savings(ctx context.Context, product string, history []journal.Entry, wanted api.ErrantFilter) api.Errant
	// SavedBytes returns the next bytes of an object from offset on. It refuses a key that is not of the product's savings.
	SavedBytes(ctx context.Context, product, store, key string, offset int64) ([]byte, error)
}

var errNoArchive = api.Errorf(api.Refused, "this watcher reads no saved transactions")

// listErrant lists the saved errant transactions of a product.
func (h *handler) listErrant(ctx context.Context, c *call) (any, error) {
	given, err := c.parameters("since", "plan")
	if err != nil {
		return nil, err
	}
	var wanted api.ErrantFilter
	if wanted.Plan, err = strconv.ParseUint(cmp.Or(given["plan"], "0"), 10, 64); err != nil {
		return nil, api.BadRequestf("plan: %q is not the number of a plan", given["plan"])
	}
	if text := given["since"]; text != "" {
		if wanted.Since, err = time.Parse(time.RFC3339, text); err != nil {
			return nil, api.BadRequestf("since: %q is not a time such as 2026-11-28T14:30:00Z", text)
		}
	}
	history, err := h.Control.History(c.caller(), c.product(), math.MaxInt)
	if err != nil {
		return nil, err
	}
	if p, err := h.Control.Product(c.product()); err == nil && p.Open != nil { // a clone may take hours
		open := p.OpenEntry()
		open.At = h.Now()
		history = append(history, *open)
	}
	if h.Errant == nil {
		return nil, errNoArchive
	}
	return h.Errant.Savings(ctx, c.product(), history, wanted), nil
}

// getSavedBytes returns a piece of one object of saved errant transactions.
func (h *handler) getSavedBytes(ctx context.Context, c *call) (any, error) {
	given, err := c.parameters("store", "key", "offset")
	if err != nil {
		return nil, err
	}
	offset, err := strconv.ParseInt(cmp.Or(given["offset"], "0"), 10, 32)
	if err != nil || offset < 0 {
		return nil, api.BadRequestf("offset: %q is not a number of bytes", given["offset"])
	}
	if h.Errant == nil {
		return nil, errNoArchive
	}
	data, err := h.Errant.SavedBytes(ctx, c.product(), given["store"], given["key"], offset)
	if err != nil {
		return nil, requests.InternalError(err)
	}
	return api.SavedBytes{Data: data}, nil
}
