package event

import (
	"testing"

	"github.com/go-mysql-org/go-mysql/replication"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestIgnorableEventsDoNotEndTransactions(t *testing.T) {
	raw := make([]byte, replication.EventHeaderSize+4)
	raw[4], raw[9] = 200, byte(len(raw)) // of no kind that is known
	var s BoundaryTracker
	_, err := s.Next(raw)
	require.ErrorContains(t, err, "outside of any transaction")
	raw[FlagsAt] = byte(replication.LOG_EVENT_IGNORABLE_F)
	step, err := s.Next(raw)
	require.NoError(t, err)
	assert.True(t, step.Artificial)
	s.inside = true
	step, err = s.Next(raw)
	require.NoError(t, err)
	assert.Zero(t, step)
}

func TestTransactionsEndWithTheirLastEvent(t *testing.T) {
	of := func(kind replication.EventType, body ...byte) []byte {
		raw := append(make([]byte, replication.EventHeaderSize), body...)
		raw[typeAt], raw[sizeAt] = byte(kind), byte(len(raw))
		return raw
	}
	query := func(text string) []byte { return NewQueryEvent(of(replication.QUERY_EVENT), text) }
	gtid := of(replication.GTID_EVENT, append(make([]byte, 1+16), 1, 0, 0, 0, 0, 0, 0, 0)...)
	rows, xid := of(replication.WRITE_ROWS_EVENTv2), of(replication.XID_EVENT)
	var s BoundaryTracker
	for name, events := range map[string][][]byte{
		"rows":                    {query("BEGIN"), rows, query("SAVEPOINT `s`"), query("ROLLBACK TO `s`"), xid},
		"empty":                   {query("BEGIN"), query("COMMIT")},
		"definition":              {query("DROP TABLE t")},
		"CREATE TABLE ... SELECT": {query("BEGIN"), query("CREATE TABLE t (i INT) START TRANSACTION"), rows, xid},
		"XA PREPARE":              {query("XA START X'61',X'',1"), rows, query("XA END X'61',X'',1"), of(replication.XA_PREPARE_LOG_EVENT)},
		"XA COMMIT":               {query("XA COMMIT X'61',X'',1")},
		"compressed":              {of(replication.TRANSACTION_PAYLOAD_EVENT)},
		"incident":                {of(replication.INCIDENT_EVENT)},
	} {
		for i, raw := range append([][]byte{gtid}, events...) {
			step, err := s.Next(raw)
			require.NoError(t, err, name)
			assert.Equal(t, []bool{i == 0, i == len(events)}, []bool{step.Begins, step.Ends}, "%s, event %d", name, i)
		}
	}
}
