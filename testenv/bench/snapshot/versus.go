package snapshot

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/bench/harness"
)

// nameIncrement is what two programs are compared in, besides nameSnapshot and nameInto.
const nameIncrement = "a snapshot after 5 % of the rows changed"

// rival is one of the two programs, with a store of its own.
type rival struct {
	product
	program string
	results map[string][]result
}

// versus compares this program with another on one server, and once more after that has got views.
func versus(ctx context.Context, o options) error {
	if o.other == "" {
		return errors.New("-other names no program")
	}
	p, err := newProduct(ctx, o, "versus")
	if err != nil {
		return err
	}
	defer p.close()
	blocks := blocksOf(o.sizes[0])
	if err := p.grow(ctx, blocks); err != nil {
		return err
	}
	rows := fmt.Sprintf("%.2f GB of rows", float64(blocks*blockRows*rowBytes)/1e9)
	if err := p.compare(ctx, rows); err != nil || o.views == 0 {
		return err
	}
	if err := p.createViews(ctx); err != nil {
		return err
	}
	return p.compare(ctx, fmt.Sprintf("%s and %d views", rows, o.views))
}

// createViews gives each table a share of the views. Every tenth selects from the one before it.
func (p *product) createViews(ctx context.Context) error {
	harness.Sayf("making %d views", p.options.views)
	for v := range p.options.views {
		from := fmt.Sprint("t", v%growingTables)
		if v%10 == 9 {
			from = fmt.Sprint("v", v-1)
		}
		if err := p.exec(ctx, fmt.Sprintf("CREATE VIEW bench.v%d AS SELECT id, k, at FROM bench.%s WHERE k > %[1]d", v, from)); err != nil {
			return err
		}
	}
	return settle(ctx, p.server)
}

// compare measures both programs, and prints the figures. They take turns in going first, so that neither has the warmer caches.
func (p *product) compare(ctx context.Context, data string) error {
	o := p.options
	this := &rival{product: *p, program: o.failoverd, results: map[string][]result{}}
	other := &rival{product: *p, program: o.other, results: map[string][]result{}}
	this.dir, other.dir = filepath.Join(p.dir, "this"), filepath.Join(p.dir, "other")
	order := []*rival{this, other}
	for run := range o.repeats {
		both := func(name string, measure func(*rival, context.Context) (result, error)) error {
			for _, r := range order {
				syscall.Sync() // it does not wait for what the other wrote
				measured, err := measure(r, ctx)
				if err != nil {
					return fmt.Errorf("%s: %w", r.program, err)
				}
				r.results[name] = append(r.results[name], measured)
			}
			return nil
		}
		if err := both(nameSnapshot, (*rival).takeFull); err != nil {
			return err
		}
		if err := p.scatter(ctx, run); err != nil {
			return err
		}
		if err := both(nameIncrement, (*rival).takeIncrement); err != nil {
			return err
		}
		if err := both(nameInto, (*rival).restoreInto); err != nil {
			return err
		}
		slices.Reverse(order)
	}
	fmt.Printf("%s against %s, %s, medians of %d runs. CPU is that of the program and the server.\n\n%s\n", this.program,
		other.program, data, o.repeats, versusReport(this, other))
	return nil
}

// scatter changes every twentieth row, and waits until the server has written them out.
func (p *product) scatter(ctx context.Context, run int) error {
	for t := range growingTables {
		if err := p.exec(ctx, fmt.Sprintf("UPDATE bench.t%d SET v = REVERSE(v) WHERE id %% 20 = %d", t, run%20)); err != nil {
			return err
		}
	}
	return settle(ctx, p.server)
}

func (r *rival) takeFull(ctx context.Context) (result, error) {
	if err := errors.Join(os.RemoveAll(r.dir), os.Mkdir(r.dir, 0o700), r.configure("every: 24h")); err != nil {
		return result{}, err
	}
	return r.timed(ctx, nameSnapshot, nil, r.program, "backup", "run", "--once")
}

func (r *rival) takeIncrement(ctx context.Context) (result, error) {
	return r.timed(ctx, nameIncrement, nil, r.program, "backup", "run", "--once")
}

// restoreInto restores the incremental snapshot into a server that runs: the time to make one would hide a difference.
func (r *rival) restoreInto(ctx context.Context) (result, error) {
	password := filepath.Join(r.dir, "filler")
	if err := os.WriteFile(password, []byte(filler.Password), 0o600); err != nil {
		return result{}, err
	}
	defer os.RemoveAll(filepath.Join(r.options.dir, "into"))
	return r.filled(ctx, "into", func(s *testenv.Server) []string {
		return []string{r.program, "backup", "restore", "bench", "-c", r.config(), "--into", s.Addr(), "--user", filler.User,
			"--password-file", password}
	})
}

// versusReport is Markdown.
func versusReport(this, other *rival) string {
	t := harness.NewTable("step | seconds, this | other | ratio | ratios of the runs | CPU seconds, this | other | ratio | ratios of the runs")
	wall := func(r result) float64 { return r.seconds }
	for _, name := range []string{nameSnapshot, nameIncrement, nameInto} {
		cells := name
		for _, of := range []func(result) float64{wall, result.cpu} {
			var ratios []float64
			for run, r := range this.results[name] {
				ratios = append(ratios, of(r)/of(other.results[name][run]))
			}
			ours, theirs := harness.Median(this.results[name], of), harness.Median(other.results[name], of)
			cells += fmt.Sprintf(" | %.2f | %.2f | %.2f | %.2f to %.2f", ours, theirs, ours/theirs, slices.Min(ratios), slices.Max(ratios))
		}
		t.Rowf("%s", cells)
	}
	return t.String()
}
