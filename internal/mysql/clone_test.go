package mysql

import (
	"database/sql"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

// errantReplica is b with a row of its own, following a, whose table is big
// enough that a copy takes a while.
func errantReplica(t *testing.T) (a, b *realNode) {
	t.Helper()
	w, ctx := world(t), t.Context()
	a, b = w.A.(*realNode), w.B.(*realNode)
	b.server.cfg.Timeout = 30 * time.Second // so that Clone returns after DROP DATA on a busy machine too
	for _, statement := range []string{
		"DROP TABLE IF EXISTS shop.ballast",
		"CREATE TABLE shop.ballast (id INT AUTO_INCREMENT PRIMARY KEY, v LONGBLOB)",
		"INSERT INTO shop.ballast (v) SELECT REPEAT(UUID(), 30000)",
		"INSERT INTO shop.ballast (v) SELECT v FROM shop.ballast", "INSERT INTO shop.ballast (v) SELECT v FROM shop.ballast",
		"INSERT INTO shop.ballast (v) SELECT v FROM shop.ballast", "INSERT INTO shop.ballast (v) SELECT v FROM shop.ballast",
		"INSERT INTO shop.facts VALUES ('of a')",
	} {
		require.NoError(t, a.mysqld.Exec(ctx, statement))
	}
	facts, err := a.Server().Status(ctx)
	require.NoError(t, err)
	require.NoError(t, b.Server().WaitExecuted(ctx, facts.Executed, 3*time.Minute))
	require.NoError(t, w.C.Server().WaitExecuted(ctx, facts.Executed, 3*time.Minute))
	require.NoError(t, b.mysqld.ExecAll(ctx, "SET GLOBAL super_read_only = OFF", "INSERT INTO shop.facts VALUES ('errant')",
		"SET GLOBAL super_read_only = ON"))
	return a, b
}

// cloned waits for the end of a clone and returns what is there then, and how the
// server was met on the way.
func cloned(t *testing.T, n *realNode) (topology.Facts, map[topology.Contact]bool) {
	t.Helper()
	probe, err := NewProbe(Config{Addr: n.mysqld.Addr(), Account: credentials.Probe})
	require.NoError(t, err)
	defer probe.Close()
	var facts topology.Facts
	met := map[topology.Contact]bool{}
	require.Eventually(t, func() bool {
		contact, _ := probe.Ping(t.Context())
		met[contact] = true
		facts, err = n.server.Status(t.Context())
		if err == nil && facts.Clone != nil && facts.Clone.State == topology.CloneInProgress {
			// The GTID set is the old one while the old data goes, the new one once the server is back.
			if strings.HasPrefix(facts.Clone.Stage, "FILE COPY") {
				assert.True(t, facts.Clone.Emptied)
				assert.True(t, facts.Held().Empty(), "%s %+v", facts.Held(), facts.Clone)
			}
			assert.False(t, facts.Open())
		}
		return err == nil && facts.Clone != nil && facts.Clone.State != topology.CloneInProgress
	}, 4*time.Minute, 20*time.Millisecond)
	return facts, met
}

func TestCloneReplacesAnErrantServer(t *testing.T) {
	a, b := errantReplica(t)
	ctx := t.Context()
	before, err := b.server.Status(ctx)
	require.NoError(t, err)
	assert.Nil(t, before.Clone)
	require.NoError(t, b.server.SetOffline(ctx, true))
	b.server.cfg.CloneDataRate = 10 // of about 70 MiB: it is met under way, and soon over
	report, err := b.mysqld.DB().BeginTx(ctx, nil)
	require.NoError(t, err)
	require.NoError(t, report.QueryRowContext(ctx, "SELECT COUNT(*) FROM shop.facts").Scan(new(int)))
	require.NoError(t, b.server.Clone(ctx, a.Place()))
	assert.Error(t, report.Commit(), "a session that uses a table which is to be dropped is ended")
	during, err := b.server.Status(ctx)
	if err == nil && during.Clone.State == topology.CloneInProgress { // else it was quick
		assert.Equal(t, a.Place().Addr(), during.Clone.Source)
		assert.True(t, during.Clone.Emptied)
		assert.True(t, during.SuperReadOnly)
		assert.Nil(t, during.Link)
		assert.NoError(t, b.server.Clone(ctx, a.Place()), "one is under way")
		other := control(t, b.mysqld)
		require.NoError(t, other.KillOlderSessions(ctx), "a new leader lets it go on")
	} else {
		t.Logf("the copy was quick: %v", err)
	}
	require.NoError(t, b.server.Close(), "and so does one that ends")
	b.server = control(t, b.mysqld)

	facts, met := cloned(t, b)
	assert.Equal(t, topology.CloneCompleted, facts.Clone.State, "%+v", facts.Clone)
	assert.False(t, facts.Clone.Emptied)
	assert.Empty(t, facts.Clone.Error)
	t.Logf("met on the way: %v", met)
	assert.False(t, met[topology.Busy])
	master, err := a.server.Status(ctx)
	require.NoError(t, err)
	assert.Equal(t, before.UUID, facts.UUID, "its UUID is kept")
	assert.Equal(t, before.ServerID, facts.ServerID)
	assert.Equal(t, master.Executed.String(), facts.Executed.String())
	assert.Equal(t, facts.Executed.String(), facts.Purged.String(), "nothing that came by clone is in its binary log")
	assert.True(t, facts.SuperReadOnly)
	assert.False(t, facts.Offline, "a restart undoes what was set at run time")
	assert.False(t, facts.ReplicaSemiSync)
	assert.False(t, facts.Source.Enabled)
	assert.Nil(t, facts.Link, "the donor is the master")
	assert.True(t, b.Visible("of a"))
	assert.False(t, b.Visible("errant"))

	// From a replica as the donor comes its link, too.
	require.NoError(t, b.server.Follow(ctx, a.Place(), topology.LinkTLS{}))
	require.NoError(t, b.mysqld.AwaitReplicating(ctx))
	c := &realNode{t: t, mysqld: mysqltest.Servers.Started().Server("c"), server: control(t, mysqltest.Servers.Started().Server("c"))}
	require.Eventually(t, func() bool { // its source, which is gone, may have left it half a transaction
		err := c.server.Clone(ctx, b.Place())
		if err != nil {
			t.Log(err)
			if !errors.Is(err, topology.ErrUnreachable) { // a busy machine may give no answer in time
				assert.ErrorIs(t, err, topology.ErrUnderway)
			}
		}
		return err == nil
	}, 4*time.Minute, 100*time.Millisecond)
	facts, _ = cloned(t, c)
	assert.Equal(t, topology.CloneCompleted, facts.Clone.State, "%+v", facts.Clone)
	assert.Equal(t, master.Executed.String(), facts.Executed.String())
	require.NotNil(t, facts.Link)
	assert.Equal(t, a.Place().Addr(), facts.Link.SourceAddr, "it goes on as the donor did")
	assert.True(t, facts.SuperReadOnly)
	require.NoError(t, c.server.Follow(ctx, b.Place(), topology.LinkTLS{}))
	require.NoError(t, c.mysqld.AwaitReplicating(ctx))
}

func TestRefusedCloneLeavesServerUnchanged(t *testing.T) {
	a, b := errantReplica(t)
	ctx := t.Context()
	refused := func(donor topology.Server, why string) {
		t.Helper()
		before, err := b.server.Status(ctx)
		require.NoError(t, err)
		err = b.server.Clone(ctx, donor)
		require.Error(t, err)
		assert.Contains(t, err.Error(), why)
		assert.NotContains(t, err.Error(), "secret")
		assert.NotErrorIs(t, err, topology.ErrUnreachable)
		after, err := b.server.Status(ctx)
		require.NoError(t, err)
		assert.True(t, after.SuperReadOnly)
		assert.True(t, b.Visible("errant"))
		assert.Equal(t, before.Executed.String(), after.Executed.String())
		require.NotNil(t, after.Link)
		assert.Equal(t, topology.On, after.Link.SQL)
		if after.Clone != nil {
			assert.Equal(t, topology.CloneFailed, after.Clone.State)
			assert.False(t, after.Clone.Emptied)
			assert.NotContains(t, after.Clone.Error, "secret")
		}
	}
	nobody := a.Place()
	nobody.Port = 1
	refused(nobody, "2003")
	b.server.cfg.Replication.Account.Password = "wrong secret"
	refused(a.Place(), "1045")
	b.server.cfg.Replication.Account.Password = credentials.Replication.Account.Password
	require.NoError(t, a.mysqld.Exec(ctx, "UNINSTALL PLUGIN clone"))
	refused(a.Place(), "Plugin 'clone' is not loaded")
	require.NoError(t, a.mysqld.Exec(ctx, "INSTALL PLUGIN clone SONAME 'mysql_clone.so'"))
	require.NoError(t, b.mysqld.ExecAll(ctx, "SET GLOBAL super_read_only = OFF", "UNINSTALL PLUGIN clone", "SET GLOBAL super_read_only = ON"))
	refused(a.Place(), "as root, while super_read_only is off: INSTALL PLUGIN clone SONAME 'mysql_clone.so'")
	require.NoError(t, b.mysqld.ExecAll(ctx, "SET GLOBAL super_read_only = OFF", "INSTALL PLUGIN clone SONAME 'mysql_clone.so'",
		"SET GLOBAL super_read_only = ON"))
	require.ErrorContains(t, a.server.Clone(ctx, b.Place()), "writable")
}

// A server whose clone failed holds nothing, whatever its GTID set says.
func TestInterruptedCloneLeavesServerEmpty(t *testing.T) {
	for _, blow := range []string{"donor killed", "recipient killed"} {
		t.Run(blow, func(t *testing.T) {
			a, b := errantReplica(t)
			ctx := t.Context()
			b.server.cfg.CloneDataRate = 1
			started := make(chan error, 1)
			go func() { started <- b.server.Clone(ctx, a.Place()) }()
			require.Eventually(t, func() bool {
				var stage sql.NullString
				err := b.mysqld.DB().QueryRowContext(ctx, "SELECT STATE FROM performance_schema.clone_progress WHERE STAGE = 'FILE COPY'").Scan(&stage)
				return err == nil && stage.String == topology.CloneInProgress
			}, time.Minute, time.Millisecond)
			a.Freeze() // it goes no further
			require.NoError(t, <-started)
			if blow == "donor killed" {
				a.Kill()
				a.Start()
				require.NoError(t, a.Server().SetSuperReadOnly(ctx, false))
			} else {
				b.Kill()
				if err := b.mysqld.Start(ctx); errors.Is(err, testenv.ErrEnded) {
					// Seen once in about a hundred such kills of a 9.7: the partial copy makes the server crash at each
					// start. It cannot be asked then, and has to be created again.
					require.NoError(t, mysqltest.Servers.Discard())
					t.Skipf("this kill left a server that does not start: %v", err)
				} else {
					require.NoError(t, err)
				}
			}
			facts, _ := cloned(t, b)
			require.Equal(t, topology.CloneFailed, facts.Clone.State, "%+v", facts.Clone)
			assert.True(t, facts.Clone.Emptied)
			assert.Contains(t, facts.Clone.Stage, "FILE COPY")
			assert.Eventually(t, func() bool { // on a busy machine it was seen empty at first
				now, err := b.Server().Status(ctx)
				return err == nil && now.Clone != nil && now.Clone.Error != ""
			}, 20*time.Second, 50*time.Millisecond)
			assert.True(t, facts.Executed.Empty())
			assert.Nil(t, facts.Link, "it must not replicate into nothing")
			assert.True(t, facts.SuperReadOnly)

			if blow != "donor killed" {
				a.Thaw()
			}
			nobody := a.Place()
			nobody.Port = 1
			require.Error(t, b.server.Clone(ctx, nobody))
			facts, err := b.server.Status(ctx)
			require.NoError(t, err)
			assert.True(t, facts.Clone.Emptied, "an attempt that came to nothing hides nothing")
			b.server.cfg.CloneDataRate = 0
			require.NoError(t, b.server.Clone(ctx, a.Place()), "the next attempt mends it")
			facts, _ = cloned(t, b)
			assert.Equal(t, topology.CloneCompleted, facts.Clone.State)
			assert.False(t, facts.Clone.Emptied)
			assert.True(t, b.Visible("of a"))
		})
	}
}

func TestCloneStatusIsParsedInEveryState(t *testing.T) {
	some := gtidset.Must("00000000-0000-0000-0000-000000000001:1-5")
	third := int64(34)
	for _, c := range []struct {
		name     string
		state    string
		number   int64
		stages   []cloneStage
		executed gtidset.Set
		want     topology.Clone
	}{
		{"connecting to the donor", "In Progress", 0, nil, some, topology.Clone{State: "In Progress"}},
		{"dropping", "In Progress", 0, []cloneStage{{"DROP DATA", "In Progress", nil}}, some,
			topology.Clone{State: "In Progress", Stage: "DROP DATA", Emptied: true}},
		{"dropping, with a torn row", "In Progress", 0, []cloneStage{{"DROP DATA", "In Progress", nil}, {"FILE COPY", "In Progress", nil}}, some,
			topology.Clone{State: "In Progress", Stage: "DROP DATA", Emptied: true}},
		{"copying, with a row missing", "In Progress", 0, []cloneStage{{"FILE COPY", "Completed", nil}, {"PAGE COPY", "In Progress", nil}},
			gtidset.Set{}, topology.Clone{State: "In Progress", Stage: "PAGE COPY", Emptied: true}},
		{"copying", "In Progress", 0, []cloneStage{{"DROP DATA", "Completed", nil}, {"FILE COPY", "In Progress", &third},
			{"PAGE COPY", "Not Started", nil}},
			gtidset.Set{}, topology.Clone{State: "In Progress", Stage: "FILE COPY 34%", Emptied: true}},
		{"crashed while copying", "In Progress", 1317, []cloneStage{{"DROP DATA", "Completed", nil}, {"FILE COPY", "Failed", &third}},
			some, topology.Clone{State: "Failed", Stage: "FILE COPY 34%", Emptied: true}},
		{"refused by super_read_only", "Failed", conn.CodeReadOnly, []cloneStage{{"DROP DATA", "Failed", nil}}, some,
			topology.Clone{State: "Failed", Stage: "DROP DATA"}},
		{"donor not reached", "Failed", 3862, nil, some, topology.Clone{State: "Failed"}},
		{"donor not reached, after one that emptied it", "Failed", 3862, nil, gtidset.Set{}, topology.Clone{State: "Failed", Emptied: true}},
		{"complete", "Completed", 0, []cloneStage{{"DROP DATA", "Completed", nil}, {"RECOVERY", "Completed", nil}}, some,
			topology.Clone{State: "Completed"}},
	} {
		got := topology.Clone{State: c.state}
		deriveCloneState(&got, c.number, c.stages, c.executed)
		assert.Equal(t, c.want, got, c.name)
	}
}

func TestCloneRejectsIPv6DonorBeforeAnyChange(t *testing.T) {
	s, err := Open(Config{Addr: "127.0.0.1:1", Account: Account{User: "c"}, Replication: Replication{Account: Account{User: "r"}}})
	require.NoError(t, err)
	defer s.Close()
	assert.ErrorContains(t, s.Clone(t.Context(), topology.Server{Name: "b", Host: "fd00::2", Port: 3306}), "takes no IPv6 address")
}

func TestTornCloneStatusIsReadAgain(t *testing.T) {
	testenv.Long(t)
	a, b := errantReplica(t)
	ctx := t.Context()
	require.NoError(t, b.server.Clone(ctx, a.Place()))
	facts, _ := cloned(t, b)
	whole := facts.Clone
	require.True(t, whole.NewDoublewrite)
	whole.NewDoublewrite = false // which is no part of the clone's status
	cn, err := b.mysqld.DB().Conn(ctx)
	require.NoError(t, err)
	defer cn.Close()
	var query factsQuery
	confirmed := func(c *topology.Clone) *topology.Clone {
		facts.Clone = c
		require.NoError(t, withDriverConn(cn, func(cn querier) error { return query.confirmClone(ctx, cn, &facts) }))
		return facts.Clone
	}
	_, err = cn.ExecContext(ctx, "SET time_zone = '+00:00'")
	require.NoError(t, err)

	assert.Nil(t, confirmed(nil), "a server that never showed a clone is not asked twice")
	_, err = query.collectOnConn(ctx, cn)
	require.NoError(t, err)
	for _, torn := range []*topology.Clone{nil, {State: whole.State, Source: whole.Source}, {State: whole.State, Begun: whole.Begun},
		{Source: whole.Source, Begun: whole.Begun}, {State: topology.CloneInProgress, Source: whole.Source, Begun: whole.Begun}} {
		assert.Equal(t, whole, confirmed(torn), "%+v", torn)
	}
}
