package mysql

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/failoverd/failoverd/internal/mysql/conn"
)

const (
	installSourcePluginSQL  = "INSTALL PLUGIN rpl_semi_sync_source SONAME 'semisync_source.so'"
	installReplicaPluginSQL = "INSTALL PLUGIN rpl_semi_sync_replica SONAME 'semisync_replica.so'"
)

// SetSourceSemiSync makes each commit wait for acks acknowledgements; 0 turns semi-sync off. It implements reach.Server.
func (s *Server) SetSourceSemiSync(ctx context.Context, acks int) error {
	statement, on := sourceSemiSyncOffSQL, acks > 0
	if on {
		statement = fmt.Sprintf(sourceSemiSyncOnSQL, acks)
	}
	return s.switchSemiSync(ctx, "set semi-sync source", statement, on, installSourcePluginSQL)
}

// SetReplicaSemiSync turns replica semi-sync on or off, from the receiver's next connect. It implements reach.Server.
func (s *Server) SetReplicaSemiSync(ctx context.Context, on bool) error {
	statement := replicaSemiSyncOffSQL
	if on {
		statement = replicaSemiSyncOnSQL
	}
	return s.switchSemiSync(ctx, "set semi-sync replica", statement, on, installReplicaPluginSQL)
}

// switchSemiSync runs statement, which turns source or replica semi-sync on or off. If the plugin is missing, turning off succeeds; with
// on, the error suggests install, an INSTALL PLUGIN statement. op is the prefix of errors.
func (s *Server) switchSemiSync(ctx context.Context, op, statement string, on bool, install string) error {
	err := s.withWriteSession(ctx, op, s.cfg.Timeout,
		func(ctx context.Context, cn *sql.Conn) error { return execSemiSync(ctx, cn, statement) })
	switch {
	case conn.ErrorNumber(err) != conn.CodeUnknownVariable:
		return err
	case on:
		return fmt.Errorf("%w: the plugin is missing; as root: %s", err, install)
	}
	return nil // without the plugin no commit waits, and nothing is acknowledged
}

// execSemiSync runs a statement that names variables of one semi-sync plugin, whether the server has the new or the old one.
// The kind is not remembered: a restart or a clone may change it. A SET with an unknown variable changes nothing.
func execSemiSync(ctx context.Context, cn *sql.Conn, statement string) error {
	err := exec(ctx, cn, statement)
	if conn.ErrorNumber(err) != conn.CodeUnknownVariable {
		return err
	}
	if old := exec(ctx, cn, conn.OldSemiSyncNames(statement)); conn.ErrorNumber(old) != conn.CodeUnknownVariable {
		return old
	}
	return err
}
