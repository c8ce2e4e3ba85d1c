package control

import (
	"context"
	"maps"
	"slices"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/follow/wire"
	"github.com/failoverd/failoverd/internal/journal"
)

// Sees reports whether the caller's certificate covers the product. The product "" needs a certificate for all products.
func (c Caller) Sees(product string) bool { return c.Identity.Covers(product) }

// isProductScoped reports whether the caller's certificate is for some products only.
func (c Caller) isProductScoped() bool { return len(c.Identity.Products) > 0 }

// visibleProducts returns those of the products that the caller's certificate covers.
func (c Caller) visibleProducts(products []string) []string {
	return slices.DeleteFunc(slices.Clone(products), func(name string) bool { return !c.Sees(name) })
}

// filterVisible returns the entries of all, a map by product name, whose products the caller's certificate covers.
func filterVisible[V any](by Caller, all map[string]V) map[string]V {
	if !by.isProductScoped() {
		return all
	}
	seen := maps.Clone(all)
	maps.DeleteFunc(seen, func(name string, _ V) bool { return !by.Sees(name) })
	return seen
}

// stateFor returns the journal's products and history without what the caller may not see.
func (s *Service) stateFor(by Caller) *journal.State {
	state := s.watcher.State()
	if !by.isProductScoped() {
		return state
	}
	hidden := func(e journal.Entry) bool { return !by.Sees(e.Product) }
	return &journal.State{Products: filterVisible(by, state.Products), Plans: state.Plans,
		History: slices.DeleteFunc(slices.Clone(state.History), hidden), Earlier: slices.DeleteFunc(slices.Clone(state.Earlier), hidden)}
}

// StatusFor returns the status of the cluster and of the matching products that the caller's certificate covers.
func (s *Service) StatusFor(ctx context.Context, by Caller, wanted api.Filter) api.Status {
	if !by.isProductScoped() {
		return s.Status(ctx, wanted)
	}
	if wanted.Products = by.visibleProducts(wanted.Products); len(wanted.Products) == 0 {
		wanted.Products = by.Identity.Products
	}
	status := s.status(ctx, by, wanted)
	status.Total, status.Brake = len(by.visibleProducts(s.watcher.State().Names())), s.BrakeFor(by)
	status.Refusing = nil // they are known by name only, and FollowersFor has those of these products
	return status
}

// BrakeFor returns the state of the brake (a fleet-wide block on automatic failovers), naming only the products that the caller may see.
func (s *Service) BrakeFor(by Caller) api.Brake {
	brake := s.Brake()
	brake.Failed = by.visibleProducts(brake.Failed)
	return brake
}

// FollowersFor returns the status of the web servers, limited to the products that the caller may see. If product is set, only its web
// servers are listed. brief omits the up-to-date products of a web server that has many.
func (s *Service) FollowersFor(by Caller, product string, brief bool) api.Followers {
	out := s.WebServers.List(product, brief, s.clock.Now())
	if !by.isProductScoped() {
		return out
	}
	out.Followers = slices.DeleteFunc(out.Followers,
		func(f api.Follower) bool { return len(f.Products) > 0 && len(by.visibleProducts(f.Products)) == 0 })
	for i, f := range out.Followers {
		if own := by.visibleProducts(f.Products); len(own) == 0 || len(own) < len(f.Products) { // its files and errors may be another product's
			f.Products, f.Targets, f.Reload, f.Refused = own, []string{}, nil, ""
		}
		f.Epochs = filterVisible(by, f.Epochs)
		out.Followers[i] = f
	}
	return out
}

// ReportFollower stores a web server's report, without the parts about products that the caller's certificate does not cover.
func (s *Service) ReportFollower(by Caller, who FollowerID, report wire.Report) error {
	if by.isProductScoped() {
		if report.Products = by.visibleProducts(report.Products); len(report.Products) == 0 {
			report.Products = by.Identity.Products
		}
		report.Epochs, report.MovedMs = filterVisible(by, report.Epochs), filterVisible(by, report.MovedMs)
	}
	if err := s.WebServers.Report(who, report, s.clock.Now()); err != nil {
		return err
	}
	s.WebServers.recordCertificate(who, by.Credential(), s.isTrusted)
	return nil
}
