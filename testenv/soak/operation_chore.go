package soak

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/failoverd/failoverd/testenv"
)

func (r *round) switchover(ctx context.Context, _ *testenv.Server) error {
	return r.command(ctx, "switchover", product, "--yes", "--wait", "20s", "--accept-differences") // an inherited site has some
}

func (r *round) raise(ctx context.Context, s *testenv.Server) error {
	return r.command(ctx, "server", "make-candidate", product, s.Name, "--yes", "--wait", "20s")
}

func (r *round) verify(ctx context.Context, _ *testenv.Server) error {
	return r.command(ctx, "verify", product)
}

func (r *round) empty(ctx context.Context, s *testenv.Server) error { return s.Renew(ctx) }

func (r *round) maintenance(ctx context.Context, s *testenv.Server) error {
	r.afterwards(r.endMaintenance(s))
	return r.command(ctx, "server", "maintenance", product, s.Name, "--reason", "soak", "--yes", "--wait", "20s")
}

func (r *round) endMaintenance(s *testenv.Server) task {
	return func(ctx context.Context) error {
		if !r.inMaintenance(s.Name) {
			return nil
		}
		return r.command(ctx, "server", "maintenance", product, s.Name, "--end", "--yes", "--wait", "0")
	}
}

func (r *round) purge(ctx context.Context, s *testenv.Server) error {
	return asRoot(ctx, s, "FLUSH LOCAL BINARY LOGS; PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 DAY")
}

func (r *round) errantWrite(ctx context.Context, s *testenv.Server) error {
	return despiteReadOnly(ctx, s, noteSQL)
}

// takeSpare starts the server that is not in the inventory, empty.
func (r *round) takeSpare(ctx context.Context) (*testenv.Server, error) {
	if r.stage.spare.Running() {
		return nil, errors.New("the spare server is in use")
	}
	return r.stage.spare, r.stage.spare.Renew(ctx)
}

// add leaves five servers. A slave then leaves and becomes the spare one.
func (r *round) add(ctx context.Context, _ *testenv.Server) error {
	s, err := r.takeSpare(ctx)
	if err != nil {
		return err
	}
	return r.command(ctx, "server", "add", product, s.Name, s.Addr(), "--zone", s.Zone, "--yes", "--wait", "0")
}

func (r *round) addForeign(ctx context.Context, _ *testenv.Server) error {
	s, err := r.takeSpare(ctx)
	if err != nil {
		return err
	}
	if err := asRoot(ctx, s, "SET GLOBAL read_only = OFF; "+foreignSQL); err != nil {
		return err
	}
	r.afterwards(func(ctx context.Context) error {
		if err := r.unlist(ctx, s); err != nil {
			return err
		}
		if err := asRoot(ctx, s, "INSERT INTO other.t VALUES ()"); err != nil {
			r.findf(foreignSpared, "somebody else's master was fenced or wiped: %v", err)
		}
		return nil
	})
	return r.list(ctx, s, slave)
}

func (r *round) remove(ctx context.Context, s *testenv.Server) error {
	seat := slave
	if s == r.inSeat(dump) {
		seat = dump
	}
	r.afterwards(func(ctx context.Context) error { return r.list(ctx, s, seat) })
	return r.unlist(ctx, s)
}

func (r *round) neverPromote(ctx context.Context, s *testenv.Server) error {
	const key = "promote: never"
	r.afterwards(func(ctx context.Context) error { return r.removeServerKey(ctx, key) })
	return r.addServerKey(ctx, s, key)
}

// delay makes s a delayed replica for the round. Its SOURCE_DELAY outlasts the key.
func (r *round) delay(ctx context.Context, s *testenv.Server) error {
	const key = "delay: 5s"
	r.afterwards(func(ctx context.Context) error {
		if err := r.removeServerKey(ctx, key); err != nil {
			return err
		}
		return ifReplica(ctx, s, "STOP REPLICA SQL_THREAD", "CHANGE REPLICATION SOURCE TO SOURCE_DELAY = 0", "START REPLICA SQL_THREAD")
	})
	return r.addServerKey(ctx, s, key)
}

func (r *round) addServerKey(ctx context.Context, s *testenv.Server, key string) error {
	return r.edit(ctx, func(text string) string { return strings.Replace(text, "{name: "+s.Name, "{name: "+s.Name+", "+key, 1) })
}

func (r *round) removeServerKey(ctx context.Context, key string) error {
	return r.edit(ctx, func(text string) string { return strings.ReplaceAll(text, ", "+key, "") })
}

// withPolicy gives the product a key for the round.
func withPolicy(key string) func(*round, context.Context, *testenv.Server) error {
	line := "    " + key + "\n"
	without := func(text string) string { return strings.ReplaceAll(text, line, "") }
	return func(r *round, ctx context.Context, _ *testenv.Server) error {
		r.afterwards(func(ctx context.Context) error { return r.edit(ctx, without) })
		return r.edit(ctx, func(text string) string {
			return strings.Replace(without(text), "    servers:\n", line+"    servers:\n", 1)
		})
	}
}

// slowApplier has a replica fall behind, with flow control on.
func (r *round) slowApplier(ctx context.Context, s *testenv.Server) error {
	const slow, fast = "replica_parallel_workers = 1, GLOBAL binlog_group_commit_sync_delay = 30000",
		"replica_parallel_workers = 16, GLOBAL binlog_group_commit_sync_delay = 0"
	return errors.Join(withPolicy("maxApplyLag: 1s")(r, ctx, s), byApplier("SET GLOBAL "+slow, "SET GLOBAL "+fast).do(r, ctx, s))
}

// outsider only receives, as a reader of the binary log does. That is enough to acknowledge.
func outsider(acks bool) func(*round, context.Context, *testenv.Server) error {
	return func(r *round, ctx context.Context, source *testenv.Server) error {
		s, err := r.takeSpare(ctx)
		if err != nil {
			return err
		}
		r.afterwards(func(context.Context) error { s.Kill(); return nil })
		executed, err := source.Executed(ctx)
		if err != nil {
			return err
		}
		if err := s.Exec(ctx, "SET GLOBAL gtid_purged = ?", executed); err != nil {
			return err
		}
		return errors.Join(s.Follow(ctx, source, acks), s.Exec(ctx, "STOP REPLICA SQL_THREAD"))
	}
}

func lineOf(s *testenv.Server) *regexp.Regexp {
	return regexp.MustCompile(`.*\{name: ` + s.Name + `,.*\n`)
}

func (r *round) list(ctx context.Context, s *testenv.Server, seat string) error {
	return r.edit(ctx, func(text string) string {
		if lineOf(s).MatchString(text) {
			return text
		}
		return text + fmt.Sprintf("      - {name: %s, host: %s, port: %d, zone: %s, seat: %s}\n", s.Name, s.Host, s.Port, s.Zone, seat)
	})
}

func (r *round) unlist(ctx context.Context, s *testenv.Server) error {
	return r.edit(ctx, func(text string) string { return lineOf(s).ReplaceAllString(text, "") })
}

// edit changes the inventory as an operator does: print, edit, apply.
func (r *round) edit(ctx context.Context, change func(string) string) error {
	now, err := r.client.Inventory(ctx)
	if err != nil {
		return err
	}
	wanted, path := change(now.Inventory), filepath.Join(r.dir, "products.yaml")
	if wanted == now.Inventory {
		return nil
	}
	if err := os.WriteFile(path, []byte(wanted), 0o644); err != nil {
		return err
	}
	return r.command(ctx, "apply", "-f", path, "--yes")
}
