package ledger

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/assert"
)

var start = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

func at(ms int) time.Time { return start.Add(time.Duration(ms) * time.Millisecond) }

// write took 5 ms.
func write(id, server string, sent int, o Outcome) Write {
	return Write{ID: id, Client: "web1", Server: server, Sent: at(sent), Known: at(sent + 5), Outcome: o}
}

// cleanWrites go to db1, and to db2 after its promotion at 100 ms.
func cleanWrites() (inserts, deletions Writes, rows []string) {
	inserts = Writes{
		write("a", "db1", 0, Acked), write("b", "db1", 10, Acked), write("c", "db1", 20, Failed), write("d", "db1", 30, Unknown),
		write("e", "db1", 40, Unknown), write("f", "db2", 110, Acked), write("g", "db2", 120, Acked), write("h", "db2", 130, Acked),
	}
	deletions = Writes{write("b", "db2", 140, Acked), write("g", "db2", 150, Unknown), write("h", "db2", 160, Failed)}
	return inserts, deletions, []string{"a", "d", "f", "h"}
}

func TestLedgerCheckPassesWhenNoWriteIsLost(t *testing.T) {
	got := Judge(cleanWrites())
	assert.Equal(t, Verdict{Acked: 5, Failed: 1, Unknown: 2}, got)
}

func TestLedgerCheckReportsEachKindOfViolation(t *testing.T) {
	for name, tt := range map[string]struct {
		spoil func([]string) []string
		want  Verdict
	}{
		"an acknowledged row is lost":         {func(r []string) []string { return r[1:] }, Verdict{Lost: []string{"a"}}},
		"a row whose deletion failed is lost": {func(r []string) []string { return r[:3] }, Verdict{Lost: []string{"h"}}},
		"a row is there twice":                {func(r []string) []string { return append(r, "f") }, Verdict{Duplicated: []string{"f"}}},
		"an unknown row is there twice":       {func(r []string) []string { return append(r, "d") }, Verdict{Duplicated: []string{"d"}}},
		"a deleted row is back":               {func(r []string) []string { return append(r, "b") }, Verdict{Resurrected: []string{"b"}}},
		"a refused row is there":              {func(r []string) []string { return append(r, "c") }, Verdict{Phantom: []string{"c"}}},
		"nobody wrote a row":                  {func(r []string) []string { return append(r, "z") }, Verdict{Phantom: []string{"z"}}},
		"an unknown row and an unknown deletion may be there or not": {func(r []string) []string {
			return append(append(append([]string{}, r[:1]...), r[2:]...), "e", "g")
		}, Verdict{}},
	} {
		t.Run(name, func(t *testing.T) {
			inserts, deletions, rows := cleanWrites()
			got := Judge(inserts, deletions, tt.spoil(rows))
			tt.want.Acked, tt.want.Failed, tt.want.Unknown = got.Acked, got.Failed, got.Unknown
			assert.Equal(t, tt.want, got)
		})
	}
}

func TestOutageIsTheLongestGapThatEndsAfterTheEvent(t *testing.T) {
	writes := Writes{write("a", "db1", 0, Acked), write("b", "db1", 900, Acked), write("c", "db1", 1000, Failed),
		write("d", "db2", 1400, Acked), write("e", "db2", 1500, Acked)}
	assert.Equal(t, 500*time.Millisecond, writes.Outage(at(950)))
	assert.Zero(t, writes.Outage(at(2000)))
}

func TestWriteCountsAsFailedOnlyIfTheServerRefusedIt(t *testing.T) {
	for err, want := range map[error]Outcome{
		nil:                             Acked,
		&mysql.MySQLError{Number: 1290}: Failed,  // read-only
		&mysql.MySQLError{Number: 1317}: Unknown, // killed, maybe while it waited for an acknowledgement
		&net.OpError{Op: "dial"}:        Failed,
		&net.OpError{Op: "read"}:        Unknown,
		context.DeadlineExceeded:        Unknown,
	} {
		assert.Equal(t, want, OutcomeOf(err), "%#v", err)
	}
}
