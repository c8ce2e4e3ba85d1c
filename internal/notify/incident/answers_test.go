package incident

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/topology"
)

// seeWrites lets the leader look now, and find a healthy chain with this master.
func (s *story) seeWrites(master string) {
	s.see("healthy", "")
	chain := s.seen.Chains["shop"]
	chain.Summary = &summary.Summary{Writes: topology.Claimf(topology.Yes, "%s is the master.", master),
		Lost: topology.Claimf(topology.No, "All is there."), Do: summary.Task{Text: "Nothing."}}
	s.seen.At, s.seen.Chains["shop"] = s.now, chain
}

func TestNotificationClaimsWritesWorkOnlyAfterAFreshProbe(t *testing.T) {
	for name, happen := range map[string]func(*story){
		"failover": func(s *story) { s.accept(promote.Failover, "failoverd", "db1 is refused"); s.finish() },
		"skipped":  func(s *story) { s.now = s.now.Add(time.Second); s.skip("master-dead", "mode is observe") },
	} {
		t.Run(name, func(t *testing.T) {
			s := newStory(t)
			s.seeWrites("db1")
			s.look()
			happen(s)
			assert.Empty(t, s.follow.Next(s.state, s.seen, s.now))
			assert.True(t, s.follow.AwaitsProbe())

			late := s.follow.Next(s.state, s.seen, s.now.Add(probeWaitTimeout))
			require.Len(t, late, 1, "news does not wait for ever")
			assert.Equal(t, topology.Unknown, late[0].Begin.Began.Writes.Answer)

			s.seeWrites("db2")
			news := s.follow.Next(s.state, s.seen, s.now)
			require.Len(t, news, 1)
			lines := news[0].Begin.Began.Lines()
			assert.Regexp(t, `^2026-11-22 12:00:0\d UTC`, lines[0])
			assert.Equal(t, "Writes work: Yes. db2 is the master.", lines[1])
			assert.Regexp(t, `^Anything lost: `, lines[2])
			assert.Regexp(t, `^What to do: `, lines[3])
			assert.False(t, s.follow.AwaitsProbe())
		})
	}
}
