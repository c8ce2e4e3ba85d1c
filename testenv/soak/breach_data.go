package soak

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/failoverd/failoverd/testenv"
)

const (
	filterSQL   = "CHANGE REPLICATION FILTER REPLICATE_IGNORE_DB = (shop)"
	noFilterSQL = "CHANGE REPLICATION FILTER REPLICATE_IGNORE_DB = ()"
	foreignSQL  = "CREATE DATABASE other; CREATE TABLE other.t (id SERIAL)"
)

func (r *round) filterForAWhile(ctx context.Context, s *testenv.Server) error {
	return errors.Join(byApplier(filterSQL, noFilterSQL).do(r, ctx, s), testenv.Pause(ctx, noticed), withoutApplier(ctx, s, noFilterSQL))
}

// differ takes the row away again unless verify has seen it: nothing else could tell failoverd of it.
func (r *round) differ(ctx context.Context, s *testenv.Server) error {
	if err := despiteReadOnly(ctx, s, "SET SESSION sql_log_bin = OFF; INSERT INTO shop.notes VALUES ('unlogged')"); err != nil {
		return err
	}
	_ = testenv.Pause(ctx, time.Second) // the next call sees the end of ctx
	trusted, err := slices.Contains(r.trusted(), s), r.verify(ctx, nil)
	if r.look(ctx); slices.Contains(r.servers(doubted), s) {
		return nil
	}
	if trusted && err == nil {
		r.findf(replicasEqual, "verify found all equal, and %s has a row that the master lacks", s.Name)
	}
	return errors.Join(errors.New("it was not compared"), err,
		despiteReadOnly(ctx, s, "SET SESSION sql_log_bin = OFF; DELETE FROM shop.notes WHERE id = 'unlogged'"))
}

// missDump gives the master, and then the other replicas, GTIDs that are in no binary log.
func (r *round) missDump(ctx context.Context, s *testenv.Server) error {
	set := fmt.Sprintf("dddddddd-0000-4000-8000-%012d:1-5", time.Now().Unix())
	load := func(ctx context.Context, at *testenv.Server) error {
		if has, err := holds(ctx, at, "SELECT GTID_SUBSET('"+set+"', @@gtid_executed)"); has || err != nil {
			return err
		}
		return asRoot(ctx, at, "SET GLOBAL gtid_purged = '+"+set+"'")
	}
	err := load(ctx, r.inSeat(master))
	if err != nil {
		return err
	}
	for _, other := range r.trusted() {
		if other != s {
			err = errors.Join(err, load(ctx, other))
		}
	}
	r.afterwards(func(ctx context.Context) error { return load(ctx, s) })
	return err
}

func (r *round) replaceByForeign(ctx context.Context, s *testenv.Server) error {
	// The watchers must not see it while it is empty.
	s.Kill()
	if err := errors.Join(r.isolate(ctx, s), s.Renew(ctx), despiteReadOnly(ctx, s, foreignSQL), r.stage.Chain.HealAll()); err != nil {
		return err
	}
	uuid, err := os.ReadFile(autoCnf(s))
	r.afterwards(func(ctx context.Context) error {
		kept, err := holds(ctx, s, "SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'other'")
		if err != nil {
			return err
		}
		// A clone keeps the UUID. Another one means that a later step emptied the server.
		if now, _ := os.ReadFile(autoCnf(s)); !kept && slices.Equal(now, uuid) {
			r.findf(foreignSpared, "somebody else's data at %s was wiped", s.Name)
		}
		return s.Renew(ctx)
	})
	return err
}

func (r *round) takeServerID(ctx context.Context, s *testenv.Server) error {
	own, ownErr := column(ctx, s, "SELECT @@server_id")
	other, err := column(ctx, r.inSeat(master), "SELECT @@server_id")
	if err := errors.Join(ownErr, err); err != nil {
		return err
	}
	return bySetting("server_id", other[0], own[0]).do(r, ctx, s)
}

func (r *round) takeUUID(ctx context.Context, s *testenv.Server) error {
	other, err := os.ReadFile(autoCnf(r.inSeat(master)))
	if err != nil {
		return err
	}
	r.afterwards(func(ctx context.Context) error { return errors.Join(os.RemoveAll(autoCnf(s)), restart(ctx, s)) })
	return errors.Join(os.WriteFile(autoCnf(s), other, 0o640), restart(ctx, s))
}

func autoCnf(s *testenv.Server) string { return filepath.Join(s.Dir, "data", "auto.cnf") }
