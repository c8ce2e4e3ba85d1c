package day

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
)

// become makes the deployment one side, at rest, and returns the address for its clients.
func (d *deployment) become(ctx context.Context, s side) (addr string, err error) {
	if s == control {
		return d.master().Addr(), d.stopFailoverd(ctx)
	}
	return d.proxy, d.startFailoverd(ctx)
}

// programs are all processes of failoverd.
func (d *deployment) programs() []*testenv.Program {
	all := append(slices.Clone(d.Guards), d.Dump.Program, d.Followers[0].Program)
	for _, w := range d.Watchers {
		all = append(all, w.Program)
	}
	return all
}

func (d *deployment) stopFailoverd(ctx context.Context) error {
	if d.stopped {
		return nil
	}
	err := errors.Join(d.pin(), d.awaitRest(ctx))
	if err != nil {
		return err
	}
	err = testenv.Poll(ctx, time.Minute, d.checkPlain)
	if err != nil {
		return err
	}
	for _, p := range d.programs() {
		p.Kill()
	}
	d.stopped = true
	return d.checkPlain(ctx)
}

// checkPlain fails if failoverd has left a setting that would make the control slower or faster than plain semi-sync.
func (d *deployment) checkPlain(ctx context.Context) error {
	const query = `SELECT @@binlog_group_commit_sync_delay = 0 AND @@sync_binlog = 1 AND @@innodb_flush_log_at_trx_commit = 1
		AND (@@read_only OR @@rpl_semi_sync_source_enabled)`
	for _, s := range d.Chain.Servers {
		var plain bool
		err := s.DB().QueryRowContext(ctx, query).Scan(&plain)
		if err != nil {
			return fmt.Errorf("%s: %w", s.Name, err)
		}
		if !plain {
			return fmt.Errorf("%s delays commits, skips syncs, or takes writes without semi-sync", s.Name)
		}
	}
	return nil
}

// startFailoverd returns when failoverd has done what is due after a start, and has stored the day before.
func (d *deployment) startFailoverd(ctx context.Context) error {
	if d.stopped {
		for _, p := range d.programs() {
			err := p.Start()
			if err != nil {
				return err
			}
		}
	}
	d.stopped = false
	err := d.pin()
	if err != nil {
		return err
	}
	for _, step := range []func(context.Context) error{d.leadAtMaster, d.awaitRest, d.snapshot, d.compare, d.awaitRest} {
		err = step(ctx)
		if err != nil {
			return err
		}
	}
	return nil
}

// leadAtMaster makes the watcher on the master's core the leader, which has the most work.
func (d *deployment) leadAtMaster(ctx context.Context) error {
	return testenv.Poll(ctx, time.Minute, func(ctx context.Context) error {
		if d.Leader(ctx) == d.Watchers[0] {
			return nil
		}
		return errors.Join(errors.New("another watcher leads"), d.Client.Transfer(ctx, d.Watchers[0].Name))
	})
}

// awaitRest waits until the chain is healthy and none of failoverd's jobs runs.
func (d *deployment) awaitRest(ctx context.Context) error {
	err := d.Await(ctx, "a healthy chain and an idle dump service", func(p api.Product) bool {
		idle := p.Backups != nil && !p.Backups.Away && p.Backups.Running == nil && !p.Backups.Drilling
		return idle && p.Verdict.Rule == topology.RuleHealthy && p.Protected && p.Open == nil
	})
	if err == nil && d.Master(ctx) != d.master() {
		return errors.New("another server has become the master")
	}
	return err
}
