package mysql

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"testing"
	"time"

	mysqldriver "github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/test/servertest"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

// commitUntilFull has clients commit until the server refuses the next. Each tells how its COMMIT ended.
func commitUntilFull(t *testing.T, s *testenv.Server) (commits []chan error) {
	connector, err := mysqldriver.NewConnector(&mysqldriver.Config{Net: "tcp", Addr: s.Addr(), Logger: &mysqldriver.NopLogger{},
		User: testenv.Accounts.App.User, Passwd: testenv.Accounts.App.Password})
	require.NoError(t, err)
	db := sql.OpenDB(connector)
	t.Cleanup(func() { db.Close() })
	for {
		conn, err := db.Conn(t.Context())
		if isTooManyConnections(err) {
			return commits
		}
		require.NoError(t, err)
		require.NoError(t, exec(t.Context(), conn, "BEGIN"))
		require.NoError(t, exec(t.Context(), conn, fmt.Sprintf("INSERT INTO shop.facts VALUES ('%d')", len(commits))))
		ended := make(chan error, 1)
		commits = append(commits, ended)
		go func() {
			defer conn.Close()
			ended <- exec(t.Context(), conn, "COMMIT")
		}()
	}
}

func TestBlockedLoginRescueWorksWhenWaitingCommitsUseAllConnections(t *testing.T) {
	for name, early := range map[string]bool{"by the leader that was there": true, "by a leader elected meanwhile": false} {
		t.Run(name, func(t *testing.T) {
			a, ctx := mysqltest.Chain(t).Server("a"), t.Context()
			mysqltest.AsRoot(t, a, "SET GLOBAL read_only = OFF, GLOBAL rpl_semi_sync_source_enabled = ON, GLOBAL max_connections = 40")
			t.Cleanup(func() { mysqltest.AsRoot(t, a, "SET GLOBAL max_connections = 200") })
			leader := control(t, a)
			leader.cfg.Timeout = 10 * time.Second
			if early {
				require.NoError(t, leader.KillOlderSessions(ctx))
			}
			commits := commitUntilFull(t, a)
			if early { // its pool's session is lost, and a person has the reserved connection
				conn, err := leader.pool().Conn(ctx)
				require.NoError(t, err)
				defer conn.Close()
				person, err := acquireSession(ctx, control(t, a).pool)
				require.NoError(t, err)
				defer person.Close()
			} else {
				require.NoError(t, leader.KillOlderSessions(ctx))
			}
			mysqltest.AwaitFacts(t, leader, "commits wait", func(f topology.Facts) bool { return f.ConnectionsFull && f.Source.Waiting > 0 })

			require.NoError(t, leader.FreeLogins(ctx))
			for _, ended := range commits {
				assert.Error(t, <-ended, "nobody acknowledged it")
			}
			freed := mysqltest.AwaitFacts(t, leader, "there is room", func(f topology.Facts) bool { return !f.ConnectionsFull })
			assert.True(t, freed.SuperReadOnly)
			var limit int
			require.NoError(t, leader.spares.db().QueryRowContext(ctx, maxConnectionsSQL).Scan(&limit))
			assert.Equal(t, 40, limit)
		})
	}
}

func TestCloneSucceedsDespitePreparedXAAndWaitingDonorCommits(t *testing.T) {
	c, ctx := mysqltest.Chain(t), t.Context()
	a := &realNode{t: t, mysqld: c.Server("a"), server: control(t, c.Server("a"))}
	b := &realNode{t: t, mysqld: c.Server("b"), server: control(t, c.Server("b"))}
	a.server.cfg.Timeout, b.server.cfg.Timeout = 10*time.Second, 10*time.Second
	const xid = `'it''s', X'00ff', 7`
	mysqltest.AsRoot(t, b.mysqld, "SET GLOBAL read_only = OFF", "REVOKE XA_RECOVER_ADMIN ON *.* FROM fd_control",
		"XA START "+xid, "INSERT INTO shop.facts VALUES ('xa')", "XA END "+xid, "XA PREPARE "+xid)
	mysqltest.AsRoot(t, b.mysqld, closeSQL)
	require.ErrorContains(t, b.server.Clone(ctx, a.Place()), "GRANT XA_RECOVER_ADMIN")
	mysqltest.AsRoot(t, b.mysqld, "SET GLOBAL read_only = OFF", "GRANT XA_RECOVER_ADMIN ON *.* TO fd_control", closeSQL)

	refused := control(t, b.mysqld)
	refused.cfg.Timeout, refused.cfg.Replication.Account.Password = time.Minute, "wrong"
	require.Error(t, refused.Clone(ctx, a.Place()))
	prepared := func() (xids []string) {
		require.NoError(t, b.server.withReadSession(ctx, "XA", time.Minute, func(ctx context.Context, conn *sql.Conn) (err error) {
			xids, err = preparedXA(ctx, conn)
			return err
		}))
		return xids
	}
	require.Equal(t, []string{"X'69742773',X'00ff',7"}, prepared(), "a clone that is refused changes nothing")

	mysqltest.AsRoot(t, a.mysqld, "SET GLOBAL read_only = OFF, GLOBAL rpl_semi_sync_source_enabled = ON")
	write := a.Write("waits")
	mysqltest.AwaitFacts(t, a.server, "a commit waits", func(f topology.Facts) bool { return f.Source.Waiting > 0 })
	reader, err := b.mysqld.DB().BeginTx(ctx, nil) // makes DROP DATA last
	require.NoError(t, err)
	_, err = reader.ExecContext(ctx, "SELECT * FROM shop.facts")
	require.NoError(t, err)
	begun := make(chan error, 1)
	go func() { begun <- b.server.Clone(ctx, a.Place()) }()
	mysqltest.AwaitFacts(t, b.server, "it drops", func(f topology.Facts) bool { return f.Clone != nil && f.Clone.Stage == cloneDropStage })
	require.NoError(t, b.server.Clone(ctx, a.Place()), "a step repeats it at every tick")
	require.False(t, mysqltest.AwaitFacts(t, b.server, "facts", func(topology.Facts) bool { return true }).SuperReadOnly,
		"that would end the drop")
	require.NoError(t, reader.Rollback())
	require.NoError(t, <-begun)
	mysqltest.AwaitFacts(t, b.server, "the copy waits too", func(f topology.Facts) bool {
		return strings.HasPrefix(f.Clone.Stage, "PAGE COPY")
	})
	require.NoError(t, a.server.FreeLogins(ctx))
	assert.Equal(t, servertest.Lost, <-write)
	facts, _ := cloned(t, b)
	assert.Equal(t, topology.CloneCompleted, facts.Clone.State, "%+v", facts.Clone)
	assert.Empty(t, prepared())
	assert.True(t, facts.Executed.OfServer(facts.UUID).Empty())
}
