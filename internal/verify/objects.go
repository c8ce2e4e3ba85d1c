package verify

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/journal"
)

// objectLooks is how often a difference must be seen while the master commits. Objects cannot be locked, and a replica may be read
// between a DROP and the CREATE that follows it.
const objectLooks = 8

// compareObjects compares all that is not a table. A difference counts if each look shows it at a replica that has caught up, and the
// master's object is the same before and after that look. So what is still being replicated never counts.
func (c *Comparison) compareObjects(ctx context.Context) {
	c.updateProgress(func(p *Progress) { p.Table = "the definitions and accounts" })
	c.eachReplica(func(r *Replica) { r.look = objectLook{} })
	master, err := c.catalog(ctx, c.Master)
	for n, again := 1, true; err == nil && again && n <= objectLooks; n++ {
		master, again, err = c.lookAtObjects(ctx, master, n == 1)
	}
	c.eachReplica(func(r *Replica) {
		if failed := cmp.Or(err, r.look.failed); failed != nil {
			r.objects = []journal.TableFinding{{Table: "definitions and accounts", Object: true, Kind: journal.NotCompared,
				Detail: failed.Error()}}
			return
		}
		r.objects = c.describeObjects(ctx, master, r)
	})
}

// objectLook is what all looks so far have shown at one replica.
type objectLook struct {
	Catalog
	differences map[string]difference
	failed      error
}

// lookAtObjects reads the replicas, and then the master again. again is true if a difference needs another look.
func (c *Comparison) lookAtObjects(ctx context.Context, before Catalog, first bool) (after Catalog, again bool, err error) {
	began, unknown := c.Master.Position(ctx)
	c.eachReplica(func(r *Replica) {
		if r.look.failed != nil || !first && len(r.look.differences) == 0 || c.catchUp(ctx, r) != nil {
			return
		}
		earlier := r.look.differences
		r.look.Catalog, r.look.failed = c.catalog(ctx, r.server)
		if r.look.failed != nil {
			return
		}
		r.look.differences = before.diff(r.look.Catalog)
		if r.wasMaster {
			maps.Copy(r.look.differences, r.look.ownDifferences(before))
		}
		maps.DeleteFunc(r.look.differences, func(key string, d difference) bool {
			return !first && earlier[key].finding != d.finding || d.inText && c.hasSameSource(ctx, r, d.Object)
		})
	})
	if !slices.ContainsFunc(c.Replicas, func(r *Replica) bool { return len(r.look.differences) > 0 }) {
		return before, false, nil
	}
	retry.Sleep(ctx, probeInterval) // a statement may have its GTID, and wait for an acknowledgement
	after, err = c.catalog(ctx, c.Master)
	ended, unknownAfter := c.Master.Position(ctx)
	quiet := !first && unknown == nil && unknownAfter == nil && ended.Equal(began)
	for _, r := range c.Replicas {
		maps.DeleteFunc(r.look.differences, func(key string, _ difference) bool {
			was, is := before.Objects[key], after.Objects[key]
			return was.Name != is.Name || was.Text != is.Text || was.State != is.State || was.Position != is.Position
		})
		for _, d := range r.look.differences {
			again = again || (!quiet && d.matters())
		}
	}
	return after, again, err
}

func (c *Comparison) catalog(ctx context.Context, s Server) (Catalog, error) {
	return withRetries(ctx, c.Timeout, func() (Catalog, error) { return s.Catalog(ctx) })
}

// hasSameSource reports whether an object differs only in what a dump and its load change.
func (c *Comparison) hasSameSource(ctx context.Context, r *Replica, o Object) bool {
	ours, err := c.Master.Source(ctx, o)
	if err != nil {
		return false
	}
	theirs, err := r.server.Source(ctx, o)
	return err == nil && ours.Comparable == theirs.Comparable
}

// maxRepairBytes limits the statements that the journal keeps for one replica.
const maxRepairBytes = 128 << 10

// describeObjects returns the findings at one replica, each with its repair, in the order in which those must run.
func (c *Comparison) describeObjects(ctx context.Context, master Catalog, r *Replica) (out []journal.TableFinding) {
	replica, size := r.look, 0
	for _, d := range inCreationOrder(withGroups(master, replica)) {
		f := journal.TableFinding{Table: d.String(), Object: true, Kind: d.finding, Detail: fmt.Sprintf("%.300s", d.detail)}
		f.Matters = d.finding == journal.Unproved
		if d.Of.Database != "" {
			f.Of = d.Of.String()
		}
		if c.Only != nil && !c.Only.Covers(f) {
			continue
		}
		if d.finding != journal.Harmless && len(out) < findingsPerServer && size < maxRepairBytes {
			f.Repair, f.RepairAtMaster = c.repair(ctx, d, master, r)
			size += len(f.Repair) + len(f.RepairAtMaster)
		}
		out = append(out, f)
	}
	for _, kind := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(master.Hidden, replica.Hidden)))) {
		out = append(out, journal.TableFinding{Table: string(kind) + "s", Object: true, Kind: journal.Unproved,
			Detail: "the control account may not read them", RepairAtMaster: cmp.Or(master.Grant, replica.Grant)})
	}
	return out
}

// withGroups adds to a replica's differences the objects that their repair would disturb. A trigger that is created again fires last, and a
// routine that is dropped loses its grants.
func withGroups(master Catalog, replica objectLook) map[string]difference {
	all := map[string]difference{}
	maps.Copy(all, replica.differences)
	from := map[string]int{} // the first position that is created again, by group
	for _, d := range all {
		first, known := from[d.Group]
		if d.Group != "" && d.Kind.hasSource() && d.finding != journal.ObjectExtra && d.finding != journal.Harmless &&
			(!known || d.Position < first) {
			from[d.Group] = d.Position
		}
	}
	for key, o := range master.Objects {
		first, disturbed := from[o.Group]
		found := all[key].finding
		if disturbed && o.Position >= first && (found == "" || found == journal.Harmless) {
			all[key] = difference{Object: o, finding: journal.Recreated, detail: "it is equal, and the repair makes it again"}
		}
	}
	return all
}

// repair returns the statements that end a difference, for the replica and for the master. It returns none that is known to fail.
func (c *Comparison) repair(ctx context.Context, d difference, master Catalog, r *Replica) (atReplica, atMaster string) {
	replica := r.look.Catalog
	theirs, exists := replica.Objects[d.String()]
	_, wanted := master.Objects[d.String()]
	switch {
	case d.own:
		return "", r.copyToMaster(ctx, d.Object, master)
	case !wanted:
		return d.Drop, ""
	case d.Kind.isPassword() || (d.Kind == Account && !exists):
		lacksPlugin := func(r *Replica) bool { return !slices.Contains(r.look.Plugins, d.Plugin) } // its applier would stop
		if slices.ContainsFunc(c.Replicas, lacksPlugin) && d.Plugin != "caching_sha2_password" {
			return "", ""
		}
		return "", d.Copy
	case d.Of.Database != "" && !replica.Places[Name{Database: d.Of.Database}]:
		return "", ""
	}
	for place := range master.Places {
		if place.Table != "" && !replica.Places[place] {
			return "", ""
		}
	}
	if d.Kind.hasSource() {
		source, err := c.Master.Source(ctx, d.Object)
		if err != nil || source.Create == "" {
			return "", ""
		}
		d.Create = source.Create
	}
	if !exists || d.Kind == Account || d.Kind == Partitions { // their statements change what is there
		return d.Create, ""
	}
	return strings.TrimSpace(theirs.Drop + "\n" + d.Create), ""
}

// copyToMaster returns the statements that give the master an object of the former master r, or none. Those that are replicated to r
// must also work where the object exists.
func (r *Replica) copyToMaster(ctx context.Context, o Object, master Catalog) string {
	switch {
	case o.Kind == Grant, o.Kind == DefaultRoles:
		return o.Create
	case o.Kind == Account && !strings.ContainsAny(o.Name, "\r\n"): // its hash must not be shown
		return fmt.Sprintf("-- First, at %s: SET print_identified_with_as_hex = ON; SHOW CREATE USER %s;\n"+
			"-- Run its output here, with IF NOT EXISTS after CREATE USER.", r.name, o.Name)
	case o.Kind == Component, o.Kind == LoadableFunction:
		return unlogged(o.Create)
	case o.Kind == TimeZones:
		source, err := r.server.Source(ctx, o)
		if err != nil {
			return ""
		}
		return unlogged(source.Create)
	case !o.Kind.isProgram() || !master.Places[Name{Database: o.Of.Database}]:
		return ""
	}
	source, err := r.server.Source(ctx, o)
	if err != nil || source.Create == "" {
		return ""
	}
	return strings.TrimSpace("SET NAMES utf8mb4; "+o.Drop) + "\n" + source.Create
}

// unlogged keeps a script for the master out of its binary log.
func unlogged(script string) string {
	return "SET sql_log_bin = 0;\n" + script + "\nSET sql_log_bin = 1;"
}
