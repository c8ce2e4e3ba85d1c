package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
)

// Try runs a command of the program as an operator. It works in a test's cleanup too.
func (b *Bed) Try(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), Timeout)
	defer cancel()
	return b.Command(ctx, slices.Concat(args, b.Flags)...)
}

// Run runs a command that must succeed, and returns its output as one line.
func (b *Bed) Run(args ...string) string {
	b.T.Helper()
	out, err := b.Try(args...)
	require.NoError(b.T, err)
	return Unwrapped(out)
}

// Type runs a command line without a time limit, logs it, and returns its exit code and its output as one line.
func (b *Bed) Type(line string) (int, string) {
	b.T.Helper()
	code, out, errs := Command(b.T, b.Stage, strings.Fields(line)...)
	b.T.Logf("%s# failoverd %s\n%s%s", b.Chain.Servers[0].Name, line, out, errs)
	return code, Unwrapped(out + errs)
}

// MustType is Type for a command that must succeed.
func (b *Bed) MustType(line string) string {
	b.T.Helper()
	code, out := b.Type(line)
	require.Equal(b.T, ExitDone, code)
	return out
}

// Insist is Run for a command that is refused while a repair is in the way.
func (b *Bed) Insist(args ...string) (out string) {
	b.T.Helper()
	b.Eventually("the command succeeds", func(context.Context) (err error) {
		out, err = b.Try(args...)
		return err
	})
	return Unwrapped(out)
}

// Pause pauses the product, and waits for the repair that may have begun before. It would start a replica that the test stops.
func (b *Bed) Pause(reason string) {
	b.T.Helper()
	b.Insist("pause", b.Product, "--reason", reason, "--for", "1h")
	b.Await("no plan is open", func(p api.Product) bool { return p.Open == nil })
}

// Refuses runs a command that must fail and give this reason.
func (b *Bed) Refuses(reason string, args ...string) {
	b.T.Helper()
	out, err := b.Try(args...)
	require.Error(b.T, err, out)
	require.Contains(b.T, Unwrapped(out), reason)
	b.T.Logf("failoverd %s\n%s", strings.Join(args, " "), out)
}

// Unwrapped returns a text as one line with single spaces.
func Unwrapped(text string) string { return strings.Join(strings.Fields(text), " ") }

// StatusPrints waits until the output of "failoverd status --verbose" has this text, and returns the output as one line.
func (b *Bed) StatusPrints(text string) string {
	b.T.Helper()
	return b.StatusMatch("^.*" + regexp.QuoteMeta(text) + ".*$")
}

// StatusMatch waits until the output of "failoverd status --verbose", as one line, has a match, and returns the match. A test
// waits for the very text that it needs: a problem's name appears before its remedy, which any short repair hides.
func (b *Bed) StatusMatch(pattern string) (match string) {
	b.T.Helper()
	var out string
	b.Eventually("status prints it", func(context.Context) error {
		out, _ = b.Try("status", b.Product, "--verbose")
		if match = regexp.MustCompile(pattern).FindString(Unwrapped(out)); match == "" {
			return fmt.Errorf("nothing matches %q", pattern)
		}
		return nil
	})
	b.T.Logf("failoverd status\n%s", out)
	return match
}

// Await waits until the product is as wanted, and returns it.
func (b *Bed) Await(what string, wanted func(api.Product) bool) (p api.Product) {
	b.T.Helper()
	b.Eventually(what, func(ctx context.Context) (err error) {
		if p, err = b.Stage.Status(ctx); err == nil && !wanted(p) {
			err = fmt.Errorf("%s: %s", p.Verdict.Rule, p.Verdict.Why)
		}
		return err
	})
	return p
}

// Status returns the product as the leader sees it.
func (b *Bed) Status() api.Product {
	b.T.Helper()
	return b.Await("a watcher answers", func(api.Product) bool { return true })
}

// Settled says that the chain is protected, and that failoverd has nothing left to do. There may be alerts.
func Settled(p api.Product) bool {
	return p.Protected && p.Open == nil && (p.Verdict.Action == topology.None || p.Verdict.Action == topology.Alert)
}

// Healthy says that the chain has settled without an alert.
func Healthy(p api.Product) bool {
	return Settled(p) && p.Verdict.Rule == topology.RuleHealthy && ServersReady(p)
}

// ServersReady says that nothing at the servers is against a failover. A pause or the hold-down may be.
func ServersReady(p api.Product) bool {
	return p.Readiness.Master().Obstacle != promote.ObstacleServers
}

// Unprotected is the opposite of protected.
func Unprotected(p api.Product) bool { return !p.Protected }

// Seated returns the server in a seat, or nil.
func (b *Bed) Seated(p api.Product, seat topology.Seat) *testenv.Server {
	for _, s := range p.Servers {
		if s.Seat == seat {
			return b.Chain.Server(s.Name)
		}
	}
	return nil
}

// MasterNow returns the present master.
func (b *Bed) MasterNow() *testenv.Server {
	b.T.Helper()
	return b.Seated(b.Status(), topology.Master)
}

// FailsOver waits until another server than the test's first master takes writes, and returns it.
func (b *Bed) FailsOver() *testenv.Server {
	b.T.Helper()
	b.Await("the failover is over", func(p api.Product) bool { return b.Seated(p, topology.Master) != b.Master && p.Open == nil })
	b.WritesFlow()
	return b.MasterNow()
}

// SwitchOver asks again while a repair is in the way.
func (b *Bed) SwitchOver() {
	b.T.Helper()
	epoch := b.Await("the chain has settled", Settled).Epoch
	b.Eventually("the switchover is done", func(context.Context) (err error) {
		if b.Status().Epoch == epoch {
			_, err = b.Try("switchover", b.Product, "--yes")
		}
		return err
	})
	b.WritesFlow()
}

// EditInventory prints the inventory, replaces a text in it and applies it.
func (b *Bed) EditInventory(old, new string) {
	b.T.Helper()
	path := filepath.Join(b.Dir, "products.yaml")
	b.Eventually("the inventory is applied", func(ctx context.Context) error {
		now, err := b.Client.Inventory(ctx)
		if err != nil {
			return err
		}
		require.Contains(b.T, now.Inventory, old)
		require.NoError(b.T, os.WriteFile(path, []byte(strings.Replace(now.Inventory, old, new, 1)), 0o644))
		_, err = b.Try("apply", "-f", path, "--yes")
		return err
	})
}

// Decided says that the test's first master was replaced, or that failoverd knows that it must not do so.
func (b *Bed) Decided(p api.Product) bool {
	return b.Seated(p, topology.Master) != b.Master || p.Verdict.Rule == topology.RuleMasterDeadNoTarget
}
