package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

const (
	// definitionsTimeout limits CompareDefinitions.
	definitionsTimeout = 15 * time.Second
	// maxWitnessLag is the lag above which it leaves out a further replica.
	maxWitnessLag = topology.Duration(time.Second)
)

// CompareDefinitions returns an error unless all that is not a table is equal at the master and at its named heir. It records what
// differs. A planned change of master calls it, for the latest comparison may be a week old, or have compared only tables. That comparison
// stands if the master cannot be read, for a full disk there is a reason to switch. So it does if the account may compare nothing.
func (s *Service) CompareDefinitions(ctx context.Context, seen *topology.Assessment, heir string) error {
	s.mu.Lock()
	leads := s.runs != nil
	s.mu.Unlock()
	if !leads { // no plan is accepted either
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, definitionsTimeout)
	defer cancel()
	wanted, err := s.readCatalog(ctx, seen.Chain, seen.Chain.Master())
	if err != nil {
		s.Logger.Warn("the master's definitions were not compared again", "product", seen.Chain.Product, "error", err)
		return nil
	}
	has, err := s.readCatalog(ctx, seen.Chain, heir)
	if err != nil || looksEqual(wanted, has) {
		return err
	}
	ctx, r := s.newRun(ctx, withWitnesses(seen, heir), Request{Actor: scheduler, Timeout: definitionsTimeout})
	defer r.stop(nil)
	r.Only = &journal.Part{Objects: true}
	v := r.compare(ctx, s.Open, func(ctx context.Context) error {
		err := r.Run(ctx)
		if err == nil {
			r.recordObjects(ctx)
		}
		return err
	})
	return whyNotEqual(v, heir)
}

// readCatalog reads the objects of the named server once.
func (s *Service) readCatalog(ctx context.Context, chain topology.Chain, name string) (Catalog, error) {
	info, _ := chain.Server(name)
	server := s.Open(info)
	defer server.Close()
	if _, err := server.Check(ctx); err != nil {
		return Catalog{}, err
	}
	return server.Catalog(ctx)
}

// looksEqual reports whether one look shows no difference at a replica. It need not have caught up for that.
func looksEqual(master, replica Catalog) bool {
	for _, d := range master.diff(replica) {
		if d.matters() {
			return false
		}
	}
	return true
}

// withWitnesses returns the chain with its master, the heir, and the replicas that keep up. Those show whether the master was changed.
func withWitnesses(seen *topology.Assessment, heir string) topology.Chain {
	chain := seen.Chain
	chain.Servers = slices.DeleteFunc(slices.Clone(chain.Servers), func(s topology.Server) bool {
		f, _ := seen.Facts(s.Name)
		keepsUp := seen.Up(s.Name) && f != nil && f.Link != nil && f.Link.SQL == topology.On && max(f.Link.Behind, f.Link.Drain) <= maxWitnessLag
		return s.Seat != topology.Master && s.Name != heir && !keepsUp
	})
	return chain
}

// whyNotEqual returns what a comparison has against the named replica, or nil.
func whyNotEqual(v journal.Verification, name string) error {
	i := slices.IndexFunc(v.Replicas, func(r journal.ComparedReplica) bool { return r.Server == name })
	for _, f := range v.Replicas[i].Findings {
		if f.Kind == journal.NotCompared || f.Matters || f.Kind.Proves() == journal.DataDiffers {
			return errors.New(f.String())
		}
	}
	if why := cmp.Or(v.Replicas[i].Why, v.Stopped); why != "" {
		return fmt.Errorf("they differ, and it is not known whether replication will end that (%s)", why)
	}
	return nil
}
