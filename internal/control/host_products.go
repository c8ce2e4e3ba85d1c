package control

import (
	"context"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/inventory"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// hostProducts is a Service as package hosts sees it.
type hostProducts struct{ *Service }

// StoreChain implements hosts.Products.
func (s hostProducts) StoreChain(ctx context.Context, by requests.Caller, state *journal.State, chain topology.Chain,
	veto func([]api.Finding) error) error {
	request := api.InventoryRequest{Inventory: inventory.Print([]topology.Chain{chain}), Was: inventoryYAML(state)}
	_, err := s.changeChains(ctx, by, []topology.Chain{chain}, request, veto)
	return err
}

// AdmitEnrolled implements hosts.Products.
func (s hostProducts) AdmitEnrolled(ctx context.Context, by requests.Caller, product string,
	server topology.Server) (api.Admission, error) {
	now, p, err := s.admission(ctx, product, server.Name, false)
	if err != nil {
		return api.Admission{}, err
	}
	status := findServerStatus(p, func(s api.Server) bool { return s.Name == server.Name })
	if status != nil && status.Port != server.Port {
		return api.Admission{}, api.Errorf(api.Refused, "the inventory has %s at %s, and its MySQL listens on port %d", server.Name,
			status.Addr(), server.Port).WithHelp("correct the port with \"failoverd inventory\" and \"failoverd apply\"")
	}
	if status == nil || now.needsClone {
		return s.Admit(ctx, by, product, server.Name, api.AdmitRequest{Reason: server.Name + " has enrolled"})
	}
	observed := p.Mode != topology.Auto && status.Standing == topology.Out && !status.Excluded && now.State == api.AdmissionBlocked
	switch {
	case status.Seat == topology.Master && status.Up, now.State == api.Admitted:
		now.Admission = api.Admission{State: api.Admitted, Text: fmt.Sprintf("%s is in rotation in %s, in the seat %s", server.Name,
			product, status.Seat)}
	case observed:
		known, err := s.Product(product)
		if err != nil {
			return api.Admission{}, err
		}
		now.Admission = api.Admission{State: api.Admitted, Text: fmt.Sprintf("%s is in the inventory of %s, and comes into rotation "+
			"in mode auto: %s", server.Name, product, s.runner.Advice(ctx, known, promote.Request{Verb: promote.VerbModeAuto}))}
	}
	return now.Admission, nil
}

// EditChain implements hosts.Products.
func (s hostProducts) EditChain(ctx context.Context, by requests.Caller, product string, edit func(topology.Chain) topology.Chain) error {
	s.inventoryMu.Lock()
	defer s.inventoryMu.Unlock()
	now, err := s.Product(product)
	if err != nil {
		return err
	}
	return s.commitInventory(ctx, by, journal.SetInventory{Chains: []topology.Chain{edit(now.Chain)}})
}

// BackupStatus implements hosts.Products.
func (s hostProducts) BackupStatus(product string, now time.Time) *api.Copies {
	return s.DumpServices.BackupStatus(product, now)
}

// IsRootDenied implements hosts.Products.
func (s hostProducts) IsRootDenied(server topology.Server) bool { return s.Guards.isRootDenied(server) }
