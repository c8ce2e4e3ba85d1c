package verify

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// observations maps each server's name to the events during a comparison that may invalidate its result, such as a clone.
type observations map[string]observation

// observation is what monitoring saw of one server during a comparison that may invalidate the result.
type observation struct {
	// data identifies the server's data by UUID and clone time, so it changes when the data is replaced. It is empty until the first probe.
	data string
	// void, if not nil, is why everything read from the server is invalid.
	void error
	// skips, if not nil, is why the server may have missed rows in tables that were already compared.
	skips error
	// applierFailed is true if the latest probe showed an error of its applier.
	applierFailed bool
	// away is true if the server awaited a comparison at the first probe, but was not ready for it. probed is true after that probe.
	away, probed bool
}

// whyIncomplete returns why the server cannot be reported as equal to the master, or nil if it can.
func (o observation) whyIncomplete() error {
	if o.data == "" {
		return errors.New("the watchers cannot examine it")
	}
	return o.skips
}

// add records what c, the latest probe results, shows of the servers; start is the replication topology when the comparison began. A reason
// to distrust a server stays for the rest of the run.
func (all observations) add(start topology.Chain, c topology.Case) {
	assessment := c.Assess()
	facts := map[string]topology.Facts{}
	undoubted := c.Chain // it shows the causes of doubt that are still at work
	undoubted.Servers = slices.Clone(undoubted.Servers)
	for i, s := range undoubted.Servers {
		undoubted.Servers[i].Doubt, undoubted.Servers[i].Relaxed = nil, "" // a restart is over when it is seen
		if f, _ := assessment.Facts(s.Name); f != nil {
			facts[s.Name] = *f
		}
	}
	fitness := undoubted.Fitness(facts)
	for _, s := range start.Servers {
		o := all[s.Name]
		if !o.probed && s.AwaitsComparison() {
			o.away = !slices.ContainsFunc(readyReplicas(assessment), func(ready topology.Server) bool { return ready.Name == s.Name })
		}
		o.probed = true
		if now, _ := c.Chain.Server(s.Name); now.Addr() != s.Addr() {
			o.void = fmt.Errorf("%s was removed from the inventory, or got another address", s.Name)
		}
		if f, seen := facts[s.Name]; seen {
			o.void = cmp.Or(o.void, o.update(s, f))
			o.applierFailed = f.Link != nil && f.Link.SQLError != ""
		}
		for _, u := range fitness.Unmet(s.Name) {
			if u.Requirement == topology.ReqCompleteData {
				o.skips = fmt.Errorf("it may still miss rows: %s", u.Found)
			}
		}
		if why := fitness.WhyCorrupt(s.Name); why != "" && s.Seat != topology.Master {
			o.void = corruptError(start.Product, s.Name, why)
		}
		for _, r := range topology.Requirements {
			if r.Essential && assessment.Fails(s.Name, r.Name) { // it may be somebody else's server
				o.void = fmt.Errorf("%s fails the requirement %s: see \"failoverd doctor %s\"", s.Name, r.Name, start.Product)
			}
		}
		all[s.Name] = o
	}
}

// update records the identity of the server's data (UUID and clone time) from the probe result f. It returns an error if that data was
// replaced or the replica is delayed.
func (o *observation) update(s topology.Server, f topology.Facts) error {
	data := f.UUID
	if f.Clone != nil {
		data += " " + f.Clone.Begun
	}
	switch o.data = cmp.Or(o.data, data); {
	case o.data != data || f.Clone != nil && f.Clone.State == topology.CloneInProgress:
		return fmt.Errorf("the data of %s was replaced meanwhile", s.Name)
	case s.Seat != topology.Master && f.Link != nil && f.Link.Delay > 0:
		return fmt.Errorf("it is a delayed replica (SOURCE_DELAY of %s)", time.Duration(f.Link.Delay))
	}
	return nil
}

// corruptError says why the rows of a server are not read.
func corruptError(product, server, why string) error {
	return fmt.Errorf("reading its rows may crash %s, for %s: \"failoverd status %s\" says how to replace its data", server, why, product)
}
