package mysql

import (
	"context"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// WrittenAt returns those transactions of set that were written at the server itself, and describes the first of them that may have changed
// data or schema. change is "" if all are harmless, such as the FLUSH of a monitoring agent. cfg.Account needs REPLICATION SLAVE.
func WrittenAt(ctx context.Context, cfg Config, set gtidset.Set) (own gtidset.Set, change string, err error) {
	cfg.Replication.Account = cfg.Account
	s, err := Open(cfg)
	if err != nil {
		return own, "", err
	}
	defer s.Close()
	uuid, _, err := s.Position(ctx)
	if own = set.OfServer(uuid); err != nil || own.Empty() {
		return own, "", err
	}
	if change, err = s.Change(ctx, own); change != "" { // whatever else a filter hides
		return own, change, nil
	}
	return own, "", err
}

// IsHarmless reports whether all of set is known to be written at the server itself, and to have changed neither data nor schema.
func IsHarmless(ctx context.Context, cfg Config, set gtidset.Set) bool {
	own, change, err := WrittenAt(ctx, cfg, set)
	return err == nil && change == "" && own.Equal(set)
}
