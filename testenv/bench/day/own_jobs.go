package day

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/testenv"
)

// snapshot has the dump service take one, and waits for it.
func (d *deployment) snapshot(ctx context.Context) error {
	reply, err := d.Client.Snapshot(ctx, d.Product)
	if err != nil {
		return err
	}
	return awaitSlowly(ctx, func(ctx context.Context) (bool, error) {
		p, err := d.Status(ctx)
		if err != nil || p.Backups == nil || p.Backups.Done < reply.Order {
			return false, err
		}
		if p.Backups.DoneWhy != "" {
			return false, errors.New("the snapshot failed: " + p.Backups.DoneWhy)
		}
		return true, nil
	})
}

// takeBase has the dump service take a physical base, and waits for it. Only the service's log tells of its end.
func (d *deployment) takeBase(ctx context.Context) error {
	pid := d.Dump.PID()
	if pid == 0 {
		return errors.New("the dump service has ended")
	}
	before := len(d.Dump.Output())
	err := syscall.Kill(pid, syscall.SIGUSR1)
	if err != nil {
		return err
	}
	return awaitSlowly(ctx, func(context.Context) (bool, error) {
		said := d.Dump.Output()[before:]
		if strings.Contains(said, "physical base failed") {
			return false, errors.New(said)
		}
		return strings.Contains(said, "physical base taken"), nil
	})
}

// compare has the replicas compared with the master, and waits for the end.
func (d *deployment) compare(ctx context.Context) error {
	_, err := d.Client.Verify(ctx, d.Product, api.VerifyRequest{})
	if err != nil {
		return err
	}
	return awaitSlowly(ctx, func(ctx context.Context) (bool, error) {
		state, err := d.Client.Verification(ctx, d.Product)
		if err != nil || state.Running != nil || state.Last == nil {
			return false, err
		}
		if state.Last.Stopped != "" {
			return false, fmt.Errorf("the comparison stopped: %s", state.Last.Stopped)
		}
		return true, nil
	})
}

// awaitSlowly asks twice a second, for the leader answers on the master's core.
func awaitSlowly(ctx context.Context, ended func(context.Context) (bool, error)) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		err := testenv.Pause(ctx, 500*time.Millisecond)
		if err != nil {
			return err
		}
		done, err := ended(ctx)
		if done || err != nil {
			return err
		}
	}
}
