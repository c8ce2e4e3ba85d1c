package soak

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/testenv/ledger"
)

func second(n int) time.Time { return time.Unix(int64(n), 0) }

func TestSoakFailsIfAWriteAckedWhileProtectedIsLost(t *testing.T) {
	said := claims{{at: second(0), protected: true}, {at: second(3), protected: true}, {at: second(10)}, {at: second(11), protected: true}}
	for name, c := range map[string]struct {
		at             int
		outcome        ledger.Outcome
		rows           []string
		lost, findings int
	}{
		"there":                       {5, ledger.Acked, []string{"a"}, 0, 0},
		"protected for five seconds":  {5, ledger.Acked, nil, 1, 1},
		"just before status changed":  {9, ledger.Acked, nil, 1, 1},
		"protected for four seconds":  {4, ledger.Acked, nil, 1, 0},
		"unprotected in between":      {15, ledger.Acked, nil, 1, 0},
		"protected again":             {16, ledger.Acked, nil, 1, 1},
		"acknowledged after the read": {21, ledger.Acked, nil, 0, 0},
		"no answer":                   {5, ledger.Unknown, nil, 0, 0},
		"refused and there":           {10, ledger.Failed, []string{"a"}, 0, 1},
	} {
		lost, findings := judgeLedger(ledger.Writes{{ID: "a", Known: second(c.at), Outcome: c.outcome}}, c.rows, second(20), said)
		assert.Equal(t, c.lost, lost, name)
		assert.Len(t, findings, c.findings, name)
	}
}

func TestSoakRequiresTheStatusToReportStalledWrites(t *testing.T) {
	var writes ledger.Writes
	for n := range 40 {
		writes = append(writes, ledger.Write{Client: web, Sent: second(n), Outcome: ledger.Unknown},
			ledger.Write{Client: "pinned", Sent: second(n), Known: second(n), Outcome: ledger.Acked})
	}
	quiet, named := claim{at: second(0)}, claim{at: second(12), alarmed: true}
	assert.Len(t, judgeStandstills(writes, claims{quiet}), 1)
	assert.Empty(t, judgeStandstills(writes[:30], claims{quiet}), "a short one")
	assert.Empty(t, judgeStandstills(writes, claims{quiet, named}))
	assert.Len(t, judgeStandstills(writes, claims{quiet, named, {at: second(30)}}), 1, "named, and then no more")
	writes[40].Outcome, writes[40].Known = ledger.Acked, second(41)
	assert.Len(t, judgeStandstills(writes, claims{quiet}), 1, "a write that waited until the end")
	writes[40].Known = second(20)
	assert.Empty(t, judgeStandstills(writes, claims{quiet}), "a write in between")
}
