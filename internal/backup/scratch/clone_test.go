package scratch

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/conn"
)

func TestScheduledEventsInPhysicalBackupAreEnabledAsOnMaster(t *testing.T) {
	ctx := t.Context()
	s, err := New(ctx, Options{Dir: t.TempDir(), Mysqld: mysqld(t), Work: cloneWorkBytes})
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, s.Remove()) })
	session, err := s.db.Conn(ctx)
	require.NoError(t, err)
	const rest = " ON SCHEDULE EVERY 1 DAY DISABLE ON SLAVE DO DO 1"
	for _, statement := range []string{openServerSQL, "CREATE DATABASE a", "SET sql_mode = 'ANSI_QUOTES', time_zone = '+02:00', NAMES latin1",
		"CREATE DEFINER = 'who@ever'@'%' EVENT a.runs" + rest, "CREATE DEFINER = 'who@ever'@'%' EVENT a.rests" + rest} {
		_, err := session.ExecContext(ctx, statement)
		require.NoError(t, err, statement)
	}
	defer session.Close() // until then nobody else gets its settings

	require.NoError(t, s.restoreEventStates(ctx, []string{"a.rests"}))
	events, err := conn.Column[string](ctx, s.db,
		"SELECT CONCAT_WS(' ', EVENT_NAME, STATUS, DEFINER, SQL_MODE, TIME_ZONE, CHARACTER_SET_CLIENT) FROM information_schema.EVENTS")
	require.NoError(t, err)
	assert.ElementsMatch(t, []string{"runs ENABLED who@ever@% ANSI_QUOTES +02:00 latin1",
		"rests DISABLED who@ever@% ANSI_QUOTES +02:00 latin1"},
		events)
}
