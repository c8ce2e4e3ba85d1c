package verify

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
)

// lockBackoffFactor sets the wait before the next lock, as a multiple of how long the last one was held.
const lockBackoffFactor = 4

var errReplicaLags = fmt.Errorf("%w, or the replica lags by more than %s", ErrBusy, MaxLockTime/2)

// readUnderLock locks a row at the master (the table if key is nil), waits for the replica to catch up, and calls read. Both servers must
// then have the same data. The data that read got is valid only if the returned error is nil.
func (c *Comparison) readUnderLock(ctx context.Context, r *Replica, t Table, key Key, read func(context.Context) error) error {
	retry.Sleep(ctx, time.Until(c.nextLock))
	began := time.Now()
	if err := c.catchUp(ctx, r); err != nil || time.Since(began) > MaxLockTime/2 { // writers would wait in vain
		return cmp.Or(err, errReplicaLags)
	}
	unlock, err := c.Master.Lock(ctx, t, key)
	if err != nil {
		return err
	}
	began = time.Now()
	held, cancel := context.WithTimeout(ctx, MaxLockTime)
	defer cancel()
	if err = c.awaitApplied(held, r); err == nil {
		err = read(held)
	}
	if err != nil && held.Err() != nil {
		err = errReplicaLags
	}
	err = cmp.Or(err, unlock())
	c.nextLock = time.Now().Add(lockBackoffFactor * time.Since(began))
	return err
}

// awaitApplied waits up to MaxLockTime until the replica has applied the master's current position.
func (c *Comparison) awaitApplied(ctx context.Context, r *Replica) error {
	set, err := c.Master.Position(ctx)
	if err != nil {
		return err
	}
	if reached, err := r.server.Await(ctx, set); !reached {
		return cmp.Or(err, errReplicaLags)
	}
	return nil
}
