package verify

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

// PartOf returns the part that has these tables, and all objects if objects is true. It is nil, for everything, if neither is given.
func PartOf(tables []Name, objects bool) *journal.Part {
	if len(tables) == 0 && !objects {
		return nil
	}
	part := &journal.Part{Objects: objects}
	for _, name := range tables {
		part.Tables = append(part.Tables, name.String())
	}
	return part
}

// comparePart compares the tables of a limited comparison, after its objects. A name that no server has is an error, unless an earlier
// comparison has named it: the repair was to drop it.
func (c *Comparison) comparePart(ctx context.Context) error {
	known := slices.Clone(c.foundBefore)
	for _, r := range c.Replicas {
		for place := range r.look.Places {
			known = append(known, place.String())
		}
		for _, o := range r.look.Objects {
			known = append(known, o.Of.String())
		}
		for _, f := range r.objects {
			known = append(known, f.Of)
		}
	}
	if len(c.Only.Tables) == 0 {
		return context.Cause(ctx)
	}
	if err := c.compareTables(ctx); err != nil {
		return err
	}
	for _, r := range c.Replicas {
		for name := range r.findings {
			known = append(known, name.String())
		}
	}
	unknown := without(c.Only.Tables, known)
	if len(unknown) > 0 && slices.ContainsFunc(c.Replicas, func(r *Replica) bool { return r.failed == nil }) {
		return fmt.Errorf("no server has %s", strings.Join(unknown, ", "))
	}
	return nil
}

// recordObjects commits the differences of objects at once, for the rows may take hours.
func (r *run) recordObjects(ctx context.Context) {
	isUnlike := func(replica *Replica) bool {
		found := replica.Result(nil)
		return found.Result == journal.DataDiffers || found.UnprovedObjects() != ""
	}
	if !slices.ContainsFunc(r.Replicas, isUnlike) {
		return
	}
	r.seenMu.Lock()
	r.observe(ctx, true)
	v := r.result(nil)
	r.seenMu.Unlock()
	v.Only = &journal.Part{Objects: true}
	for i, replica := range v.Replicas { // an earlier leader's findings are about tables
		v.Replicas[i].Findings = slices.DeleteFunc(replica.Findings, func(f journal.TableFinding) bool { return !f.Object })
	}
	amended := &journal.SetVerification{Product: r.chain.Product, Verification: v}
	if ctx.Err() != nil || propose(ctx, r.watcher, journal.Command{At: v.Ended, Actor: r.request.Actor, Via: r.request.Via,
		Amended: amended}) != nil {
		return // the end of the comparison records them too
	}
	r.raised = map[string]topology.Suspicion{}
	if p := r.watcher.State().Products[r.chain.Product]; p != nil {
		for _, s := range p.Chain.Servers {
			if s.Doubt != nil && s.Doubt.Differs {
				r.raised[s.Name] = *s.Doubt
			}
		}
	}
}

// noteFurtherCauses records which of the replicas that differ may have missed more rows since, as by a filter or a restart. A server has
// only one doubt, which a comparison of the known differences would otherwise lift.
func (s *Service) noteFurtherCauses(ctx context.Context) {
	for name, p := range s.Watcher.State().Products {
		if p.Verification == nil || p.Verification.Epoch != p.Chain.Epoch {
			continue
		}
		for _, r := range p.Verification.Replicas {
			server, _ := p.Chain.Server(r.Server)
			if server.Doubt == nil || !server.Doubt.Differs || slices.Contains(r.Findings, journal.FurtherCause) {
				continue
			}
			c, err := s.Watcher.Case(ctx, name, false)
			if err != nil {
				break
			}
			seen := observations{}
			seen.add(p.Chain, c)
			if cmp.Or(seen[r.Server].skips, seen[r.Server].void) == nil && server.Standing != topology.Quarantined {
				continue
			}
			v := journal.Verification{Epoch: p.Chain.Epoch, Master: p.Chain.Master(), Began: time.Now().UTC(),
				Replicas: []journal.ComparedReplica{{Server: r.Server, Result: journal.DataUnknown,
					Findings: []journal.TableFinding{journal.FurtherCause}}}}
			err = propose(ctx, s.Watcher, journal.Command{At: v.Began, Actor: scheduler,
				Amended: &journal.SetVerification{Product: name, Verification: v}})
			if err != nil {
				s.Logger.Debug("a further cause of doubt was not recorded", "product", name, "error", err)
			}
		}
	}
}

// AtReplica returns a script for the mysql client that runs repairs at a replica, without its binary log. read_only keeps clients out.
func AtReplica(repairs []string) string {
	return strings.Join(slices.Concat([]string{
		"-- If a statement fails, the client may stop there. Then run the last SET GLOBAL yourself.",
		"SET NAMES utf8mb4; SET sql_log_bin = 0, foreign_key_checks = 0;",
		"SET GLOBAL super_read_only = OFF;"}, repairs, []string{"SET GLOBAL super_read_only = ON;"}), "\n")
}
