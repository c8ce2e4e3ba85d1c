package day

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	shipped "github.com/failoverd/failoverd/deploy"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/bench/harness"
	"github.com/failoverd/failoverd/testenv/stage"
)

// patience is how long replicas and failoverd's own jobs may take.
const patience = 10 * time.Minute

// deployment is four servers, and failoverd as "failoverd init" sets it up.
type deployment struct {
	*stage.Stage
	pager *stage.Pager
	proxy string // its address
	// stopped says that no process of failoverd runs.
	stopped bool
}

// deploy adds the lines of policy to the inventory.
func deploy(ctx context.Context, binary string, policy []string) (*deployment, error) {
	pager, toPager, err := stage.NewPager()
	if err != nil {
		return nil, err
	}
	s, err := stage.New(ctx, stage.Options{Binary: binary, Webs: -1, Rewind: true, OnlyDirStore: true, Watcher: toPager,
		Policy: policy, Progress: harness.Say, Chain: testenv.Options{Config: myCnf(), Prepare: fillShop}})
	if err != nil {
		return nil, errors.Join(err, pager.Close())
	}
	d := &deployment{Stage: s, pager: pager}
	err = d.startDump(ctx, binary)
	if err == nil {
		d.proxy, err = s.StartProxy(ctx)
	}
	if err == nil {
		err = d.checkPager(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, d.close())
	}
	return d, nil
}

// myCnf returns the settings of "failoverd init", but for those that the chain gives each server. Statements are recorded, as by default.
func myCnf() []string {
	lines := append([]string{"innodb_buffer_pool_size=128M", "innodb_redo_log_capacity=128M", "innodb_log_buffer_size=16M"},
		testenv.RecordSessions...)
	for line := range strings.Lines(shipped.MyCnf) {
		name, _, isSetting := strings.Cut(line, " = ")
		if isSetting && !slices.Contains([]string{"server_id", "report_host", "bind_address", "plugin_load_add"}, name) {
			lines = append(lines, strings.TrimSpace(line))
		}
	}
	return lines
}

func fillShop(ctx context.Context, c *testenv.Chain) error {
	err := c.At(testenv.Master).ExecAll(ctx, shopSQL...)
	if err != nil {
		return err
	}
	return level(ctx, c)
}

// startDump gives the dump service the priority and the memory limit of its systemd unit. Dump.Path is then a program that has both.
func (d *deployment) startDump(ctx context.Context, binary string) error {
	asUnit := filepath.Join(d.Dir, "as-dump-unit")
	err := os.WriteFile(asUnit, fmt.Appendf(nil, "#!/bin/sh\nGOMEMLIMIT=256MiB exec nice -n 10 '%s' \"$@\"\n", binary), 0o700)
	if err != nil {
		return err
	}
	err = d.StartDump(ctx)
	if err != nil {
		return err
	}
	err = d.Dump.Stop(time.Minute)
	if err != nil {
		return err
	}
	d.Dump.Become(asUnit)
	return d.Dump.Start()
}

// checkPager makes sure that a day without notifications is not due to a deaf receiver.
func (d *deployment) checkPager(ctx context.Context) error {
	_, err := d.Client.TestNotify(ctx, "")
	if err == nil && len(d.pager.Since(time.Time{})) == 0 {
		return errors.New("a test notification has not arrived")
	}
	return err
}

func (d *deployment) master() *testenv.Server { return d.Chain.At(testenv.Master) }

// level waits until the replicas have executed what the master has now.
func level(ctx context.Context, c *testenv.Chain) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	// Requests may have used up the master's connections, also the one for an administrator.
	var set string
	err := testenv.Poll(ctx, patience, func(ctx context.Context) (err error) {
		set, err = c.At(testenv.Master).Executed(ctx)
		return err
	})
	for _, s := range c.Servers {
		if err == nil && s.Seat != testenv.Master {
			err = s.AwaitApplied(ctx, set)
		}
	}
	return err
}

func (d *deployment) close() error { return errors.Join(d.Close(), d.pager.Close()) }
