package proxy

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func gateAfter(t *testing.T, now time.Time, turns ...[]turn) *gate {
	g := &gate{}
	for _, one := range slices.Concat(turns...) {
		if one.server {
			require.Equal(t, pass, g.fromServer(one.bytes, now))
		} else {
			require.Equal(t, pass, g.fromClient(one.bytes, now))
		}
	}
	return g
}

func ran(statement string, status byte) []turn {
	return []turn{ask("\x03" + statement), say(unknown, okWith(status))}
}

var (
	used       = slices.Concat(loggedIn, ran("DO 1", 2))
	locked     = slices.Concat(loggedIn, ran("LOCK TABLES t WRITE", 2))
	checked    = slices.Concat(used, []turn{ask("\x0e"), say(betweenTransactions, okWith(2))})
	unseen     = []turn{greets, loginWith(clientSSL), say(unknown, okWith(2))}
	unseenBusy = slices.Concat(unseen, []turn{ask("\x03x")})
	streaming  = slices.Concat(unseenBusy, []turn{say(unknown, strings.Repeat("x", 16<<10))})
	closing    = slices.Concat(unseen, []turn{{bytes: []byte("\x17\x03\x03\x00\x1a" + strings.Repeat("x", 26))}})
	fetching   = slices.Concat(used, []turn{ask("\x1cone!"), say(inTransaction, "\xfe\x00\x00\x42\x00")})
	nested     = slices.Concat(fetching, []turn{ask("\x19two!")})
	fetched    = slices.Concat(fetching, []turn{ask("\x1cone!"), say(betweenTransactions, "\xfe\x00\x00\x82\x00")})
)

func TestDrainClosesSessionWithoutTraffic(t *testing.T) {
	const never = time.Hour
	for name, c := range map[string]struct {
		turns []turn
		after [4]time.Duration // for whenIdle, atBoundary, atSilence, afterAnswer
	}{
		"between work":          {used, [4]time.Duration{shortSilence, 0, 0, 0}},
		"just borrowed":         {checked, [4]time.Duration{silenceAfterBorrow, silenceAfterBorrow, silenceAfterBorrow, 0}},
		"in a transaction":      {begun, [4]time.Duration{never, never, never, never}},
		"with table locks":      {locked, [4]time.Duration{never, never, never, never}},
		"TLS":                   {unseen, [4]time.Duration{mediumSilence, mediumSilence, shortSilence, 0}},
		"TLS, in a statement":   {unseenBusy, [4]time.Duration{never, never, never, never}},
		"TLS, a result streams": {streaming, [4]time.Duration{longSilence, longSilence, longSilence, longSilence}},
		"TLS, statement closed": {closing, [4]time.Duration{mediumSilence, mediumSilence, shortSilence, 0}},
		"with an open cursor":   {fetching, [4]time.Duration{never, never, never, never}},
		"after its last row":    {fetched, [4]time.Duration{silenceAfterBorrow, silenceAfterBorrow, silenceAfterBorrow, 0}},
	} {
		for i, after := range c.after {
			now, when := time.Now(), whenIdle+closePolicy(i)
			g := gateAfter(t, now, c.turns)
			if after > 0 {
				assert.False(t, g.endAt(when, now.Add(after-1)), "%s, moment %d", name, when)
			}
			assert.Equal(t, after != never, g.endAt(when, now.Add(after)), "%s, moment %d", name, when)
		}
	}
}

func TestDrainForwardsDelaysOrDropsPacketByTransactionState(t *testing.T) {
	query, ping, committed := ask("\x03INSERT"), ask("\x0e"), say(betweenTransactions, okWith(2))
	readOnly, interrupted, duplicate := say(unknown, "\xff\x0a\x05"), say(unknown, "\xff\x25\x05"), say(unknown, "\xff\x26\x04")
	for name, c := range map[string]struct {
		turns []turn
		when  closePolicy
		next  turn
		want  gateAction
	}{
		"a request may check its connection":       {used, never, ping, pass},
		"a pool's check fails":                     {used, whenIdle, ping, end},
		"a check within a transaction passes":      {begun, atSilence, ping, pass},
		"work goes on":                             {used, whenIdle, query, pass},
		"a commit is the last answer":              {append(slices.Clone(begun), query), atBoundary, committed, passLast},
		"a prepared statement is not":              {append(slices.Clone(used), ask("\x16x")), atSilence, prepareOK, pass},
		"a transaction waits at the limit":         {begun, afterAnswer, query, wait},
		"table locks can be released at the limit": {locked, afterAnswer, ask("\x03UNLOCK TABLES"), pass},
		"the session ends with its table locks":    {append(slices.Clone(locked), ask("\x03UNLOCK TABLES")), afterAnswer, committed, passLast},
		"TLS goes on until the limit":              {unseen, atSilence, query, pass},
		"TLS does not wait at the limit":           {streaming, afterAnswer, query, end},
		"a read-only master's refusal is a close":  {append(slices.Clone(used), query), afterAnswer, readOnly, end},
		"so is a statement that it kills":          {append(slices.Clone(used), query), afterAnswer, interrupted, end},
		"but not within a transaction":             {append(slices.Clone(begun), query), afterAnswer, readOnly, pass},
		"nor of a procedure":                       {append(slices.Clone(used), ask("\x03CALL p()")), afterAnswer, readOnly, pass},
		"nor of a prepared one":                    {executing("CALL p(?)"), afterAnswer, readOnly, pass},
		"but of a prepared write":                  {executing("INSERT"), afterAnswer, readOnly, end},
		"nor of a query's second statement":        {slices.Concat(used, ran("INSERT; INSERT", 2|8)), afterAnswer, readOnly, pass},
		"nor without a switchover":                 {append(slices.Clone(used), query), never, readOnly, pass},
		"the application's own error reaches it":   {append(slices.Clone(used), query), afterAnswer, duplicate, pass},
	} {
		now := time.Now()
		g := gateAfter(t, now, c.turns)
		g.when = c.when
		judge := g.fromClient
		if c.next.server {
			judge = g.fromServer
		}
		assert.Equal(t, c.want, judge(c.next.bytes, now), name)
	}
}

var prepareOK = say(betweenTransactions, "\x00\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00")

func executing(statement string) []turn {
	return slices.Concat(used, []turn{ask("\x16" + statement), prepareOK, ask("\x17\x01\x00\x00\x00")})
}

func TestInterruptedProcedureGetsNonRetryableError(t *testing.T) {
	for statement, told := range map[string]bool{"CALL p()": true, "SELECT SLEEP(2)": false} {
		for _, turns := range [][]turn{executing(statement), append(slices.Clone(used), ask("\x03"+statement))} {
			g := gateAfter(t, time.Now(), turns)
			g.when = afterAnswer
			assert.Equal(t, told, strings.Contains(string(g.finalErrorPacket()), "\xff\x25\x05#70100"), statement)
		}
	}
}

func TestReaderSessionIsIdleOnlyIfProtocolShowsIt(t *testing.T) {
	now := time.Now()
	assert.True(t, gateAfter(t, now, used).isIdleFor(mediumSilence, now.Add(mediumSilence)))
	for _, turns := range [][]turn{begun, locked, fetching, nested, unseen, streaming} {
		assert.False(t, gateAfter(t, now, turns).isIdleFor(mediumSilence, now.Add(time.Hour)))
	}
}

func TestEncryptedSessionCountsAsIdleAfterLongSilence(t *testing.T) {
	now := time.Now()
	assert.NotZero(t, gateAfter(t, now, streaming).statementAge(now.Add(mediumSilence-1)))
	assert.Zero(t, gateAfter(t, now, streaming).statementAge(now.Add(mediumSilence)))
	for _, turns := range [][]turn{unseen, streaming, closing} {
		assert.False(t, gateAfter(t, now, turns).workEndedSince(now, now.Add(longSilence-1)))
		assert.True(t, gateAfter(t, now, turns).workEndedSince(now, now.Add(longSilence)))
	}
	assert.False(t, gateAfter(t, now, unseenBusy).workEndedSince(now, now.Add(time.Hour)))
}

func TestProxyDetectsQueriesThatChangeTableLocks(t *testing.T) {
	for query, want := range map[string]lockChange{
		"LOCK TABLES `t` WRITE":                         takesLocks,
		"\x00\x01lock table t read":                     takesLocks,
		" /* app:shop */ -- why\n\tLock\nTables t READ": takesLocks,
		"/*!40000 LOCK TABLES t WRITE */":               takesLocks,
		"FLUSH /*!40101 LOCAL */ TABLES WITH READ LOCK": takesLocks,
		"FLUSH TABLES t FOR EXPORT":                     takesLocks,
		"FLUSH TABLES":                                  keepsLocks,
		"LOAD DATA INFILE 'LOCK TABLES'":                keepsLocks,
		"/* a */ SELECT '*/ LOCK TABLES'":               keepsLocks,
		"":                                              keepsLocks,
		"unlock tables":                                 releasesLocks,
		"START TRANSACTION":                             releasesLocks,
	} {
		assert.Equal(t, want, lockChangeOf([]byte(query)), "%q", query)
	}
}

func TestWebServersSpreadOverReadersOfTheirZone(t *testing.T) {
	servers := []server{{"far:3306", "b"}, {"near1:3306", "a"}, {"near2:3306", "a"}}
	picked := map[string]int{}
	for machine := range 'z' - 'a' {
		picked[sortServers(servers, "web-"+string('a'+machine), "a", nil)[0].addr]++
	}
	assert.Zero(t, picked["far:3306"])
	assert.Greater(t, min(picked["near1:3306"], picked["near2:3306"]), 5)
}

func TestDrainClosesPooledConnectionsBeforeShortLivedOnes(t *testing.T) {
	const ms, pooled, request = time.Millisecond, time.Minute, time.Second
	for _, c := range []struct {
		age, drained time.Duration
		want         closePolicy
	}{
		{pooled, 0, whenIdle}, {pooled, 300 * ms, atBoundary}, {pooled, 600 * ms, atSilence},
		{request, 0, never}, {request, 600 * ms, never}, {request, 900 * ms, atSilence},
	} {
		assert.Equal(t, c.want, closePolicyFor(c.age, c.drained, time.Second-c.drained), "%+v", c)
	}
}
