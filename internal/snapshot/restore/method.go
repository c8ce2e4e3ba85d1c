package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
	"github.com/failoverd/failoverd/internal/topology/mysqlversion"
)

// Method selects whether a new server is restored from a physical backup or from a logical snapshot.
type Method string

// The restore methods. Faster picks Physical or Logical by estimated duration. The binary log is replayed after either.
const (
	Faster   Method = "auto"
	Physical Method = "physical"
	Logical  Method = "logical"
)

// Machine describes the host on which a new server is restored.
type Machine struct {
	// Version returns the version of the host's mysqld. It is called only if there is a physical backup.
	Version func(context.Context) (string, error)
	// Processors is the number of CPUs that the restore can use.
	Processors int
}

// Plan is the snapshot and binary log that a new server is restored from, with the reason and a fallback.
type Plan struct {
	Choice
	// Why is the reason why this kind of snapshot was chosen. It is empty if there is no physical backup.
	Why string
}

// Release ends the leases of the chosen snapshot and of its fallback.
func (p Plan) Release() {
	p.Choice.Release()
	if p.instead != nil {
		p.instead.choice.Release()
	}
}

// Method reports whether the plan restores a physical backup or a logical snapshot.
func (p Plan) Method() Method {
	if p.Manifest.Physical {
		return Physical
	}
	return Logical
}

// FallBack switches the plan from an unusable physical backup to the logical snapshot. It returns false if no logical snapshot restores as
// much, or if the physical backup was explicitly requested.
func (p *Plan) FallBack(ctx context.Context) bool {
	if !p.HasFallback(ctx) {
		return false
	}
	p.Choice.Release()
	*p = Plan{Choice: p.instead.choice, Why: "the physical base is unusable"}
	return true
}

// HasFallback reports whether a logical snapshot restores as much as this physical base, and may be taken instead.
func (c Choice) HasFallback(ctx context.Context) bool {
	if c.instead == nil {
		return false
	}
	c.instead.loadHistory(ctx)
	return c.instead.err == nil && c.instead.choice.Reaches().Contains(c.Reaches())
}

// reasonRequested is the Plan.Why of a restore method that the operator requested.
const reasonRequested = "it was asked for"

// ErrMethod means that the kind of snapshot that was asked for cannot be restored.
var ErrMethod = errors.New("it cannot be restored this way")

// PlanNewServer chooses between a physical backup and a logical snapshot for a new server on the host on. It returns ErrMethod if the
// requested method is impossible, and otherwise fails as Choose does.
func PlanNewServer(ctx context.Context, repository *snapshot.Repository, w Wanted, method Method, on Machine) (p Plan, err error) {
	method = cmp.Or(method, Faster)
	w.Speed = ReadSpeed(ctx, repository, on.Processors)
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
	if method == Logical && w.Snapshot == "" && unfinished == "" {
		p.Choice, err = Choose(ctx, repository, w)
		p.Why = reasonRequested
		return p, err
	}
	version, err := on.Version(ctx)
	if err != nil {
		return p, err
	}
	if w.Snapshot != "" || unfinished != "" {
		w.Fits = func(snapshot.Manifest) bool { return true }
		if p.Choice, err = Choose(ctx, repository, w); err == nil {
			err = checkRestorable(p.Manifest, method, version)
		}
		return p, err
	}
	logical := pickCandidate(ctx, repository, w)
	w.Fits = func(m snapshot.Manifest) bool { return m.Physical && sameSeries(m.Version, version) }
	base := pickCandidate(ctx, repository, w)
	if errors.Is(base.err, snapshot.ErrNoSnapshot) {
		base.err = fmt.Errorf("there is none of MySQL %s, which the mysqld here needs, before the wanted point", mysqlversion.SeriesOf(version))
	}
	chosen, why, err := compareCandidates(ctx, method, logical, base)
	switch {
	case chosen == Logical:
		base.choice.Release()
		return Plan{Choice: logical.choice, Why: why}, err
	case method == Faster && logical.err == nil:
		base.choice.instead = logical
		return Plan{Choice: base.choice, Why: why}, err
	}
	logical.choice.Release()
	return Plan{Choice: base.choice, Why: why}, err
}

// candidate is a snapshot that a new server could be restored from. Its binary log is read only when it is needed.
type candidate struct {
	choosing      *chooser // the state of the search that found it
	choice        Choice
	err           error // why it cannot be restored, or nil
	historyLoaded bool  // the binary log has been read
}

// pickCandidate chooses a snapshot for the wanted point, without reading the binary log.
func pickCandidate(ctx context.Context, repository *snapshot.Repository, wanted Wanted) *candidate {
	w := &candidate{choosing: &chooser{Wanted: wanted, repository: repository}}
	w.choice, w.err = w.choosing.pickSnapshot(ctx)
	return w
}

// loadHistory reads the binary log after the snapshot, at most once.
func (w *candidate) loadHistory(ctx context.Context) {
	if w.err == nil && !w.historyLoaded {
		w.err, w.historyLoaded = w.choosing.addHistory(ctx, &w.choice), true
	}
}

// compareCandidates chooses between a logical snapshot and a physical backup (base). It reads the binary log after the newer one, which
// both need. It reads the earlier log only if an estimate from the store's listing favours the older one: for a base, while that unpacks.
func compareCandidates(ctx context.Context, method Method, logical, base *candidate) (chosen Method, why string, err error) {
	older, newer, olderMethod := base, logical, Physical
	if logical.err != nil || base.err == nil && base.choice.Manifest.Point.After(logical.choice.Manifest.Point) {
		older, newer, olderMethod = logical, base, Logical
	}
	newer.loadHistory(ctx)
	expected, gapless := older.choice, false
	if older.err == nil && newer.err == nil {
		expected, gapless = older.expectHistory(ctx, newer.choice)
	}
	option := func(w *candidate) methodEstimate {
		if w.historyLoaded || w.err != nil {
			return w.choice.estimateMethod(w.err)
		}
		return expected.estimateMethod(nil)
	}
	for {
		l, b := option(logical), option(base)
		b.drifted = slices.ContainsFunc(logical.choosing.snapshots, func(h snapshot.StoredSnapshot) bool {
			return len(h.Drifted) > 0 && h.Point.After(b.point) && logical.choosing.isCandidate(h.Manifest)
		})
		if chosen, why, err = chooseMethod(method, l, b); err != nil || chosen != olderMethod || older.historyLoaded {
			return chosen, why, err
		}
		if gapless && chosen == Physical && method == Faster && base.loadHistoryAside(ctx, expected) {
			return chosen, why, nil
		}
		older.loadHistory(ctx)
	}
}

// checkRestorable verifies that a named or partly restored snapshot can be restored by that method, with a mysqld of that version.
func checkRestorable(m snapshot.Manifest, method Method, version string) error {
	switch {
	case m.Physical && method == Logical:
		return fmt.Errorf("%s is a physical base: %w", m.ID, ErrMethod)
	case m.Logical() && method == Physical:
		return fmt.Errorf("%s is a logical snapshot: %w", m.ID, ErrMethod)
	case m.Physical && mysqlversion.SeriesOf(m.Version) != mysqlversion.SeriesOf(version):
		return fmt.Errorf("%s is a physical base of MySQL %s, and the mysqld here is %s: %w", m.ID, m.Version, version, ErrMethod)
	}
	return nil
}

// methodEstimate says how far one restore method would get, how long it would take, or why it is impossible.
type methodEstimate struct {
	err     error       // why it is not possible
	point   time.Time   // the time of the snapshot
	reaches gtidset.Set // the GTID set at the end of the restore
	takes   Estimate
	// drifted is true if a later snapshot found rows that were changed without being logged.
	drifted bool
	// outdated is true if a later snapshot has different definitions.
	outdated bool
}

// estimateMethod returns how far a restore of c would get, and how long it would take. err is why it is impossible, or nil.
func (c Choice) estimateMethod(err error) methodEstimate {
	o := methodEstimate{err: err, point: c.Manifest.Point, reaches: c.Reaches()}
	if err != nil {
		return o
	}
	o.outdated, o.takes = c.newer != nil && len(c.newer.redefined) > 0, c.Estimate()
	return o
}

// chooseMethod decides between a logical snapshot and a physical backup (base). Speed counts only if both restore the same data.
func chooseMethod(method Method, logical, base methodEstimate) (chosen Method, why string, err error) {
	switch {
	case base.err != nil:
	case logical.err == nil && !base.reaches.Contains(logical.reaches):
		base.err = fmt.Errorf("it and the binary log after it lack %s", logical.reaches.Minus(base.reaches))
	case logical.err != nil && logical.point.After(base.point):
		base.err = errors.New("it is older than the logical snapshot")
	case base.drifted:
		base.err = errors.New("a later snapshot found rows that were changed past the binary log")
	}
	switch {
	case method == Physical && base.err != nil:
		return Physical, "", fmt.Errorf("no physical base fits: %v: %w", base.err, ErrMethod)
	case method == Physical:
		return Physical, reasonRequested, nil
	case base.err != nil:
		return Logical, "no physical base fits: " + base.err.Error(), logical.err
	case logical.err != nil:
		return Physical, "no logical snapshot fits: " + logical.err.Error(), nil
	case !logical.reaches.Contains(base.reaches):
		return Physical, "it holds transactions that the logical snapshot and the binary log lack", nil
	case logical.outdated:
		return Physical, "it has newer definitions than the logical snapshot", nil
	}
	files, rows := roundEstimate(base.takes.Total()), roundEstimate(logical.takes.Total())
	if base.takes.Beats(logical.takes) {
		return Physical, fmt.Sprintf("it takes about %s, and the logical snapshot about %s", files, rows), nil
	}
	return Logical, fmt.Sprintf("it takes about %s, and the physical base about %s", rows, files), nil
}

// roundEstimate rounds a duration to seconds, or to minutes if it is over ten minutes.
func roundEstimate(d time.Duration) time.Duration {
	if d > 10*time.Minute {
		return d.Round(time.Minute)
	}
	return d.Round(time.Second)
}
