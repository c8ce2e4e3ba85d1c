package haproxy

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/publish"
)

// Hold makes the product's new clients wait during a switchover. It enables the backend's hold server, a backup server where nothing
// listens, and sets the writer's weight to 0. HAProxy then retries new clients' connections until the writer has its weight back.
//
// A weight cannot enable a server that is in maintenance, so neither a hold nor its release can undo a failover. All state of a hold is in
// HAProxy: every follower sees it, and ends one that has expired.
//
// A frontend's maxconn 0 would hold too, but HAProxy 2.6.12 deadlocks and aborts when the limit is raised while a client waits.
func (c *Config) Hold(ctx context.Context, d *publish.Document, product string) (release func(context.Context) error, err error) {
	names, ours := c.Products[product]
	writer := d.Products[product].Writer
	if !ours || writer == nil {
		return nil, nil
	}
	b := backend{name: names.Writer, writes: true}
	now, err := c.settleHoldServer(ctx, b)
	if err != nil {
		return nil, err
	}
	if now.hold == nil {
		if _, told := c.cannotHold.LoadOrStore(b.name, true); told {
			return nil, nil
		}
		return nil, fmt.Errorf("backend %s cannot hold clients: add these lines to it, and reload HAProxy: %s", b.name, holdConfigLines)
	}
	hosts := startLookups(ctx, []publish.Server{*writer})
	defer hosts.stop()
	if b.servers, err = hosts.addresses([]publish.Server{*writer}, now.slots); err != nil {
		return nil, err
	}
	of, _ := b.matchSlots(now.slots)
	if of[0] < 0 || now.slots[of[0]].maint { // another follower has moved it
		return nil, nil
	}
	line := now.slots[of[0]]
	if line.weight == 0 && !now.holding() { // a person keeps new clients away
		return nil, c.awaitIdle(ctx, b, line)
	}
	release = func(ctx context.Context) error { return c.release(ctx, b, line) }
	if err := c.setWeight(ctx, b, line, b.beginHold(now, line), func(weight int) bool { return weight == 0 }); err != nil {
		return release, err
	}
	return release, c.awaitIdle(ctx, b, line)
}

// settleHoldServer returns the backend's state once a hold can begin. It disables a hold server that is left over from the last switchover,
// because a hold expires by that server's age. It then waits for syncs that disable it too: arriving during the hold, their command would
// make HAProxy refuse the clients.
func (c *Config) settleHoldServer(ctx context.Context, b backend) (backendState, error) {
	now, err := c.readBackend(ctx, b.name)
	if err != nil || !now.holdServerLeftOver() && !now.holdServerJustDisabled() {
		return now, err
	}
	if now.holdServerLeftOver() {
		if _, err := c.run(ctx, []string{b.setCommand(*now.hold, "state maint")}); err != nil {
			return now, err
		}
	}
	if !retry.Sleep(ctx, lateCommandTime) {
		return now, ctx.Err()
	}
	return c.readBackend(ctx, b.name)
}

// holdConfigLines are the haproxy.cfg lines that a writer's backend needs to hold clients during a switchover.
const holdConfigLines = `"timeout connect 250ms", "retries 40", "option redispatch 1", "server ` + holdServerName +
	` 127.0.0.1:1 backup disabled"`

// release ends a switchover's pause of clients: it restores the weight that the server line had in before, unless the weight is above 0
// again. A later sync disables the backup server that kept the clients waiting.
func (c *Config) release(ctx context.Context, b backend, before slot) error {
	now, err := c.readSlot(ctx, b, before.name)
	if err != nil || now.weight > 0 {
		return err
	}
	return c.setWeight(ctx, b, before, []string{b.restoreWeight(before)}, func(weight int) bool { return weight > 0 })
}

// setWeight runs commands that change the weight of a server line, and verifies the new weight with fits.
func (c *Config) setWeight(ctx context.Context, b backend, line slot, commands []string, fits func(weight int) bool) error {
	answers, err := c.run(ctx, commands)
	if err != nil {
		return err
	}
	if line, err = c.readSlot(ctx, b, line.name); err != nil || fits(line.weight) {
		return err
	}
	return fmt.Errorf("server %s/%s has the weight %d. HAProxy was told %q and answered %.200q", b.name, line.name, line.weight, commands,
		answers)
}

// awaitIdle polls HAProxy until the server line (slot) has no sessions. It fails if ctx ends first.
func (c *Config) awaitIdle(ctx context.Context, b backend, line slot) error {
	for began := time.Now(); ; {
		now, err := c.readSlot(ctx, b, line.name)
		if err == nil {
			if line = now; line.sessions == 0 {
				return nil
			}
			retry.Sleep(ctx, pollInterval(began))
		}
		if ctx.Err() != nil {
			return fmt.Errorf("%s still has %d connections, server %s/%s", line.address, line.sessions, b.name, line.name)
		}
		if err != nil {
			return err
		}
	}
}

// readBackend reads the state of one HAProxy backend. A backend without servers is an error.
func (c *Config) readBackend(ctx context.Context, backend string) (backendState, error) {
	states, err := c.read(ctx, backend)
	if err == nil && len(states[backend].slots) == 0 {
		err = errNoBackend(backend)
	}
	return states[backend], err
}

// readSlot reads the current state of the backend's server line with this name from HAProxy.
func (c *Config) readSlot(ctx context.Context, b backend, name string) (slot, error) {
	now, err := c.readBackend(ctx, b.name)
	if err != nil {
		return slot{}, err
	}
	i := slices.IndexFunc(now.slots, func(s slot) bool { return s.name == name })
	if i < 0 {
		return slot{}, fmt.Errorf("HAProxy has no server %s/%s any more", b.name, name)
	}
	return now.slots[i], nil
}
