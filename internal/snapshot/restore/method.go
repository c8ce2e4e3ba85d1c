package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology"
)

// Method says from which kind of snapshot a new server is restored.
type Method string

// Faster leaves the choice to an estimate. Physical is a physical base, Logical a logical snapshot; the binary log follows either.
const (
	Faster   Method = "auto"
	Physical Method = "physical"
	Logical  Method = "logical"
)

// Machine is where a new server is made.
type Machine struct {
	// Version returns the version of its mysqld. It is called only if there is a physical base.
	Version func(context.Context) (string, error)
	// Processors is how many of them the restore can keep busy.
	Processors int
}

// Plan is the choice for a new server.
type Plan struct {
	Choice
	// Why says for which reason this kind of snapshot was chosen. It is empty if there is no physical base.
	Why string
	// instead is a logical snapshot that reaches as far, for when the physical base turns out to be unusable. It may be nil.
	instead *Choice
}

// Release ends the leases of both choices.
func (p Plan) Release() {
	p.Choice.Release()
	if p.instead != nil {
		p.instead.Release()
	}
}

// Method says which kind of snapshot the plan restores.
func (p Plan) Method() Method {
	if p.Manifest.Physical {
		return Physical
	}
	return Logical
}

// FallBack changes a plan whose physical base is unusable to the logical snapshot. It returns false if there is none that restores
// as much, or if the base was asked for.
func (p *Plan) FallBack() bool {
	if p.instead == nil {
		return false
	}
	p.Choice.Release()
	*p = Plan{Choice: *p.instead, Why: "the physical base is unusable"}
	return true
}

// ErrMethod means that the kind of snapshot that was asked for cannot be restored.
var ErrMethod = errors.New("it cannot be restored this way")

// PlanNew chooses between a physical base and a logical snapshot for a new server. Its errors are those of Choose, and ErrMethod.
func PlanNew(ctx context.Context, repository *snapshot.Repository, w Wanted, method Method, on Machine) (p Plan, err error) {
	method = cmp.Or(method, Faster)
	unfinished := ""
	if w.Unfinished != nil {
		if unfinished, err = w.Unfinished(ctx); err != nil {
			return p, err
		}
		w.Unfinished = func(context.Context) (string, error) { return unfinished, nil }
	}
	held, _ := repository.List(ctx) // Choose reports what cannot be read
	if !slices.ContainsFunc(held, func(h snapshot.StoredSnapshot) bool { return h.Physical }) && method != Physical {
		p.Choice, err = Choose(ctx, repository, w)
		return p, err
	}
	version, err := on.Version(ctx)
	if err != nil {
		return p, err
	}
	if w.Snapshot != "" || unfinished != "" {
		w.Fits = func(snapshot.Manifest) bool { return true }
		if p.Choice, err = Choose(ctx, repository, w); err == nil {
			err = checkNamed(p.Manifest, method, version)
		}
		return p, err
	}
	logical, logicalErr := Choose(ctx, repository, w)
	w.Fits = func(m snapshot.Manifest) bool {
		return m.Physical && topology.SeriesOf(m.Version) == topology.SeriesOf(version)
	}
	base, baseErr := Choose(ctx, repository, w)
	if errors.Is(baseErr, snapshot.ErrNoSnapshot) {
		baseErr = fmt.Errorf("there is none of MySQL %s, which the mysqld here needs, before the wanted point", topology.SeriesOf(version))
	}
	l, b := logical.option(logicalErr, on.Processors), base.option(baseErr, on.Processors)
	b.drifted = slices.ContainsFunc(held, func(h snapshot.StoredSnapshot) bool {
		return len(h.Drifted) > 0 && h.Point.After(b.point) && !h.Point.After(l.point)
	})
	chosen, why, err := weigh(method, l, b)
	switch {
	case chosen == Logical:
		base.Release()
		return Plan{Choice: logical, Why: why}, err
	case method == Faster && l.err == nil && l.reaches.Contains(b.reaches):
		return Plan{Choice: base, Why: why, instead: &logical}, err
	}
	logical.Release()
	return Plan{Choice: base, Why: why}, err
}

// checkNamed says whether a snapshot that was named, or begun, can be restored by that method with a mysqld of that version.
func checkNamed(m snapshot.Manifest, method Method, version string) error {
	switch {
	case m.Physical && method == Logical:
		return fmt.Errorf("%s is a physical base: %w", m.ID, ErrMethod)
	case m.Logical() && method == Physical:
		return fmt.Errorf("%s is a logical snapshot: %w", m.ID, ErrMethod)
	case m.Physical && topology.SeriesOf(m.Version) != topology.SeriesOf(version):
		return fmt.Errorf("%s is a physical base of MySQL %s, and the mysqld here is %s: %w", m.ID, m.Version, version, ErrMethod)
	}
	return nil
}

// option is what is known of one way to restore.
type option struct {
	err     error // why it is not possible
	point   time.Time
	reaches topology.GTIDSet
	takes   time.Duration
	// drifted says that a later snapshot found rows that were changed past the binary log.
	drifted bool
}

func (c Choice) option(err error, processors int) option {
	o := option{err: err, point: c.Manifest.Point, reaches: c.Manifest.GTIDs}
	if err != nil {
		return o
	}
	if c.History != nil {
		o.reaches = o.reaches.Union(c.History.GTIDs)
	}
	load, replay := c.estimate(processors)
	o.takes = load + replay
	return o
}

// weigh decides between the two ways. Speed counts only where both restore the same.
func weigh(method Method, logical, base option) (chosen Method, why string, err error) {
	switch {
	case base.err != nil:
	case logical.err == nil && !base.reaches.Contains(logical.reaches):
		base.err = fmt.Errorf("it and the binary log after it lack %s", logical.reaches.Minus(base.reaches))
	case logical.err != nil && logical.point.After(base.point):
		base.err = errors.New("it is older than the logical snapshot")
	case base.drifted:
		base.err = errors.New("a later snapshot found rows that were changed past the binary log")
	}
	const asked = "it was asked for"
	switch {
	case method == Logical:
		return Logical, asked, logical.err
	case method == Physical && base.err != nil:
		return Physical, "", fmt.Errorf("no physical base fits: %v: %w", base.err, ErrMethod)
	case method == Physical:
		return Physical, asked, nil
	case base.err != nil:
		return Logical, "no physical base fits: " + base.err.Error(), logical.err
	case logical.err != nil:
		return Physical, "no logical snapshot fits: " + logical.err.Error(), nil
	case !logical.reaches.Contains(base.reaches):
		return Physical, "it holds transactions that the logical snapshot and the binary log lack", nil
	case base.takes < logical.takes:
		return Physical, fmt.Sprintf("it takes about %s, and the logical snapshot about %s", rough(base.takes), rough(logical.takes)), nil
	}
	return Logical, fmt.Sprintf("it takes about %s, and the physical base about %s", rough(logical.takes), rough(base.takes)), nil
}

// rough rounds an estimate to what it can claim.
func rough(d time.Duration) time.Duration {
	if d > 10*time.Minute {
		return d.Round(time.Minute)
	}
	return d.Round(time.Second)
}
