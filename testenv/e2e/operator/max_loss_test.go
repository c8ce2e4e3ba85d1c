package operator

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

// The master acknowledges alone, and no replica has received anything for longer than
// maxLoss when it dies: a person decides, and is told how.
func TestFailoverBeyondMaxLossNeedsAnOperator(t *testing.T) {
	s := borrowThree(t, stage.Options{Policy: []string{"durability: async", "maxLoss: 10s"}}) // these keys are what it tests
	ctx := t.Context()
	master := s.Chain.At(testenv.Master)
	epoch := e2e.Must(s.Status(ctx)).Epoch
	e2e.On(t, s).Pause("to stop replication")
	for _, server := range s.Chain.Servers {
		if server != master {
			require.NoError(t, server.Exec(ctx, "STOP REPLICA"))
		}
	}
	require.NoError(t, s.Await(ctx, "that every replica lacks more than maxLoss", func(p api.Product) bool {
		receives := slices.ContainsFunc(p.Servers, func(server api.Server) bool {
			return server.Seat != topology.Master && (server.Facts == nil || server.Facts.Link == nil || server.Facts.Link.IO != topology.Off)
		})
		return !receives && lackMoreThan(t, s, 10*time.Second)
	}))
	master.Kill()
	e2e.Succeed(t, s, "resume", "shop")
	require.NoError(t, s.Await(ctx, "the rule", func(p api.Product) bool { return p.Verdict.Rule == "master-dead-far-behind" }))
	select {
	case <-time.After(3 * time.Second): // long enough for a failover
	case <-ctx.Done():
	}

	code, out, errs := e2e.Command(t, s, "explain", "shop")
	require.Zero(t, code, errs)
	t.Log(out)
	assert.Contains(t, out, "\"failoverd failover shop --accept-data-loss --reason TEXT\"")
	code, _, errs = e2e.Command(t, s, "failover", "shop", "--yes", "--reason", "its disks are gone")
	assert.Equal(t, e2e.ExitRefused, code)
	t.Log(errs)
	assert.Contains(t, errs, "lacks what "+master.Name+" committed in its last ")
	assert.Contains(t, errs, "failoverd failover shop --accept-data-loss --dry-run")
	out = e2e.Succeed(t, s, "failover", "shop", "--accept-data-loss", "--dry-run")
	assert.Regexp(t, `at least \d+ transactions that `+master.Name+` had committed`, out)
	require.Equal(t, epoch, e2e.Must(s.Status(ctx)).Epoch)

	out = e2e.Succeed(t, s, "failover", "shop", "--accept-data-loss", "--yes", "--reason", "its disks are gone")
	t.Log(out)
	e2e.AwaitEpoch(t, s, epoch+1)
	e2e.AwaitWrites(t, s, epoch+1)
	e2e.AwaitAnswers(t, s, `Writes work: Yes\..* Anything lost: Yes\..* What to do: Start `+master.Name+` again`, "status")
}

// lackMoreThan asks what the watchers see: the readiness of a paused product names only the pause.
func lackMoreThan(t *testing.T, s *stage.Stage, limit time.Duration) bool {
	var e api.Explanation
	if _, out, _ := e2e.Command(t, s, "explain", "shop", "-o", "json"); json.Unmarshal([]byte(out), &e) != nil {
		return false
	}
	for _, v := range e.Views {
		for _, seat := range []string{testenv.Candidate, testenv.Slave} {
			if v.Sightings[s.Chain.At(seat).Name].Lacks.Std() <= limit {
				return false
			}
		}
	}
	return len(e.Views) > 0
}
