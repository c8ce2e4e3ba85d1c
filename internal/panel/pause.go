package panel

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
)

// pause sends the form of a pause. Its receipt names a pause that it has replaced.
func pause(ctx context.Context, c *api.Client, a requestInput) (receipt, error) {
	reply, err := c.Pause(ctx, a.Product, api.PauseRequest{Reason: a.Reason, For: a.Length, Shorten: a.Shorten, Epoch: a.Epoch})
	if reply.Former == nil {
		return receiptf("The product was paused."), err
	}
	return receiptf("The product was paused. This has replaced %s.", reply.Former.Describe()), err
}

// resume sends the form that ends a pause.
func resume(ctx context.Context, c *api.Client, a requestInput) (receipt, error) {
	reply, err := c.Resume(ctx, a.Product)
	if reply.Former == nil {
		return receiptf("The pause was ended."), err
	}
	return receiptf("The pause was ended. It was %s.", reply.Former.Describe()), err
}

// acknowledge sends the form of an acknowledgement.
func acknowledge(ctx context.Context, c *api.Client, a requestInput) (receipt, error) {
	_, err := c.Acknowledge(ctx, a.Product, api.AckRequest{Kind: a.Kind, Reason: a.Reason, For: a.Length, Shorten: a.Shorten})
	return receiptf("The problem %s was acknowledged.", a.Kind), err
}

func pauseOf(p product) []string {
	if p.Pause == nil {
		return nil
	}
	return []string{p.Pause.Describe()}
}

func maintenancesOf(p product) (all []string) {
	for _, s := range p.Servers {
		if s.Standing == topology.Maintenance {
			all = append(all, s.DescribeMaintenance())
		}
	}
	return all
}

// checkEnds refuses a form that would end a pause or a maintenance which began after the form was loaded.
func (v *pageRequest) checkEnds(o requestKind, a requestInput) error {
	if o.ends == nil || len(a.Ends) == 0 {
		return nil
	}
	p, _ := v.product()
	for _, held := range o.ends(p) {
		if !slices.Contains(a.Ends, fingerprint(held)) {
			return api.Errorf(api.Refused, "Since this form was loaded, there is %s. Nothing was changed.", held).
				WithHelp("send the form again if you still want that")
		}
	}
	return nil
}

// fingerprint stands for a text in a hidden field. A browser would change the text's line ends.
func fingerprint(text string) string {
	return fmt.Sprintf("%x", sha256.Sum256([]byte(text)))
}
