package scale

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/bench/harness"
	"github.com/failoverd/failoverd/testenv/farm"
)

// reading is what the watchers have used so far.
type reading struct {
	at     time.Time
	status api.Status
	uses   map[string]harness.Use // by watcher
	sent   int64
}

func (b *bench) read(ctx context.Context) (r reading, err error) {
	if r.status, err = b.site.Client.Status(ctx, false); err != nil {
		return r, err
	}
	if r.sent, err = b.site.Traffic(ctx); err != nil {
		return r, err
	}
	r.at, r.uses = time.Now(), map[string]harness.Use{}
	for _, w := range b.site.Watchers {
		if r.uses[w.Name], err = harness.UseOf(w.PID()); err != nil {
			return r, err
		}
	}
	return r, nil
}

// rest measures watchers whose chains are all well, and which are asked for their status once. The floor runs at the same
// time, for the speed of a machine varies within minutes.
func (b *bench) rest(ctx context.Context) error {
	floor, err := b.floor(ctx)
	if err != nil {
		return err
	}
	defer func() { _, _ = floor.Process.Kill(), floor.Wait() }()
	if err := settle(ctx, b.farm); err != nil {
		return err
	}
	before, err := b.read(ctx)
	if err != nil {
		return err
	}
	floorBefore, err := harness.UseOf(floor.Process.Pid)
	if err != nil {
		return err
	}
	looks, err := looksWithin(ctx, b.farm, time.Duration(b.seconds)*time.Second)
	if err != nil {
		return err
	}
	after, err := b.read(ctx)
	if err != nil {
		return err
	}
	f, seconds := &b.found, after.at.Sub(before.at).Seconds()
	for name, use := range after.uses {
		if cpu := share(before.uses[name], use, seconds); name == after.status.Leader.ID {
			f.leader, f.files = cpu, use.Files
		} else {
			f.others += cpu / 2
		}
	}
	f.looks = 100 * float64(looks) / due(f.chains) / float64(b.seconds)
	f.entries = float64(after.status.Entries-before.status.Entries) / seconds
	f.sent = float64(after.sent-before.sent) / seconds
	f.floorUse, err = harness.UseOf(floor.Process.Pid)
	f.floor = share(floorBefore, f.floorUse, seconds)
	return err
}

// floor runs this program again, to send the pings and looks of one watcher.
func (b *bench) floor(ctx context.Context) (*exec.Cmd, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	command := exec.CommandContext(ctx, program, FloorCommand)
	var addresses []string
	for _, c := range b.farm.Chains {
		for _, s := range c.Servers {
			addresses = append(addresses, s.Addr())
		}
	}
	command.Stdin, command.Stderr = strings.NewReader(strings.Join(addresses, "\n")+"\n"), os.Stderr
	return command, command.Start()
}

// share is in percent of one core.
func share(before, after harness.Use, seconds float64) float64 {
	return 100 * (after.CPU - before.CPU).Seconds() / seconds
}

// due is how many looks three watchers of n chains have in a second, one with every fifth ping.
func due(n int) float64 { return 3 * 4 * float64(n) / 1.25 }

// settle waits for the full pace: watchers that were short of processor time at the start take a while back to it.
func settle(ctx context.Context, f *farm.Farm) error {
	for range 25 {
		looks, err := looksWithin(ctx, f, 2*time.Second)
		if err != nil || float64(looks) >= 2*0.98*due(len(f.Chains)) {
			return err
		}
	}
	return nil
}

// looksWithin is how often watchers look at the servers from now on.
func looksWithin(ctx context.Context, f *farm.Farm, d time.Duration) (int64, error) {
	before, err := f.Looks()
	if err != nil {
		return 0, err
	}
	if err := testenv.Pause(ctx, d); err != nil {
		return 0, err
	}
	after, err := f.Looks()
	return after - before, err
}
