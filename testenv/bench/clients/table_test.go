package clients

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestClientBenchmarkReportsEachMissedTarget(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	events := []event{{name: "switchover 1", began: at(0), ended: at(9)}, {name: "kill 1", kill: true, began: at(10), ended: at(19)}}
	times := func(n int, o outcome, second int64) []transaction {
		return slices.Repeat([]transaction{{ID: "absent", Outcome: o, ended: at(second)}}, n)
	}
	request, pool, tlsPool := kind{pdo, false, plain}, kind{goSQL, true, plain}, kind{goSQL, true, encrypted}
	worker := kind{wpdb, true, plain}
	one := func(id string, o outcome, second int64) []transaction {
		return []transaction{{ID: id, Outcome: o, ended: at(second)}}
	}
	stored := map[string]int{"there": 1, "twice": 2}
	for name, c := range map[string]struct {
		kind   kind
		tried  []transaction
		missed string
	}{
		"a request fails":                   {request, times(1, failed, 1), "switchover 1 cost 1 errors, and 0 are allowed"},
		"requests fail at a kill":           {request, times(9, unknown, 11), ""},
		"each pooled connection fails once": {pool, times(connections, failed, 1), ""},
		"one fails twice":                   {pool, times(connections+1, failed, 1), "cost 5 errors"},
		"an unknown commit":                 {pool, times(1, unknown, 1), "unknown outcome"},
		"an unknown commit with TLS":        {tlsPool, times(1, unknown, 1), ""},
		"a lost commit":                     {pool, times(1, acknowledged, 11), "1 acknowledged transactions are lost"},
		"a failed transaction is stored":    {pool, []transaction{{ID: "there", Outcome: failed, ended: at(11)}}, "is stored"},
		"an idle connection fails":          {pool, []transaction{{Outcome: failed, idle: true, ended: at(1)}}, "idle connections 1 errors"},
		"an idle one fails at a kill":       {pool, []transaction{{Outcome: failed, idle: true, ended: at(11)}}, ""},
		"a write is skipped":                {worker, one("absent", ignored, 1), "1 writes were skipped"},
		"a write is stored all the same":    {worker, one("there", ignored, 1), ""},
		"a write is done twice":             {worker, one("twice", acknowledged, 1), "1 were done twice"},
		"a write is done twice at a kill":   {worker, one("twice", acknowledged, 11), ""},
	} {
		err := errors.Join(judge(c.kind, c.tried, events, stored).missed...)
		if c.missed == "" {
			assert.NoError(t, err, name)
		} else {
			assert.ErrorContains(t, err, c.missed, name)
		}
	}
	assert.Equal(t, 3*time.Second, costOf(append(times(1, acknowledged, 1), times(1, acknowledged, 4)...), events[0], stored).pause)
}
