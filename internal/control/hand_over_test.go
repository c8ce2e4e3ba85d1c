package control_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/control"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/test/apitest"
	"github.com/failoverd/failoverd/internal/topology"
)

// stopping is a leader whose plans run at once, and whose servers are as the journal has them, unless they are down.
type stopping struct {
	*apitest.Backend
	t       *testing.T
	service *control.Service
	down    []string
}

func withStops(t *testing.T, test func(*testing.T, *stopping)) {
	synctest.Test(t, func(t *testing.T) {
		s := &stopping{Backend: apitest.New(), t: t}
		s.Runs, s.Settles = true, true
		s.AddShop("shop")
		uuids := map[string]string{}
		for name, facts := range apitest.Facts() {
			uuids[name] = facts.UUID
		}
		s.Must(journal.Command{UUIDs: &journal.SetUUIDs{Product: "shop", UUIDs: uuids}})
		s.service = control.New(s, control.Config{Clock: requests.WallClock(time.Now), Cluster: s, Doctor: s})
		test(t, s)
	})
}

func (s *stopping) Live(ctx context.Context, product string, look bool) (requests.Live, error) {
	live, err := s.Backend.Live(ctx, product, look)
	live.Case.Difference = s.State().Products[product].Verification.Difference(live.Case.Chain)
	for _, view := range live.Case.Views {
		for _, name := range s.down {
			view.Sightings[name] = topology.Sighting{Server: name, Contact: topology.Refused, Unanswered: topology.Duration(time.Second)}
		}
	}
	return live, err
}

func (s *stopping) chain() topology.Chain { return s.State().Products["shop"].Chain }

func (s *stopping) latest() journal.Entry { return s.State().History[len(s.State().History)-1] }

func (s *stopping) handOver(server string) api.HandOverReply {
	reply, err := s.service.HandOver(s.t.Context(), requests.Caller{Actor: server, Guard: true},
		api.HandOverRequest{UUID: apitest.Facts()[server].UUID})
	assert.NoError(s.t, err)
	return reply
}

func TestMasterShutdownTriggersSwitchover(t *testing.T) {
	withStops(t, func(t *testing.T, s *stopping) {
		require.True(t, s.handOver("db1").Free)
		assert.Equal(t, "db2", s.chain().Master())
		assert.False(t, s.chain().IsAcker("db1"))
		assert.Equal(t, "master db1 is being stopped", s.latest().Why)
		assert.Equal(t, api.HandOverReply{Product: "shop", Server: "db1", Free: true}, s.handOver("db1"), "asked again")
	})
}

func TestMasterShutdownPromotesOtherReplicaIfCandidateIsDown(t *testing.T) {
	withStops(t, func(t *testing.T, s *stopping) {
		s.down = []string{"db2"}
		reply := s.handOver("db1")
		assert.True(t, reply.Free, reply.Why)
		assert.Equal(t, "db3", s.chain().Master())
	})
}

func TestSemiSyncReplicaThatShutsDownIsReplacedAndNotReenabled(t *testing.T) {
	withStops(t, func(t *testing.T, s *stopping) {
		require.True(t, s.handOver("db2").Free)
		assert.Len(t, s.chain().Ackers, 1)
		assert.False(t, s.chain().IsAcker("db2"))
		assert.Equal(t, topology.Candidate, s.chain().Servers[1].Seat)
		grows := func() []string {
			live, _ := s.Live(t.Context(), "shop", true)
			live.Case.Stopping = s.service.Stops.Stopping("shop")
			return live.Case.Assess().AckerChange(topology.RuleAckersAstray).Grow
		}
		assert.Empty(t, grows(), "it still answers for a moment")
		time.Sleep(time.Minute)
		assert.Equal(t, []string{"db2"}, grows(), "it did not stop after all")
	})
}

func TestShutdownIsNotDelayedIfNoWritesDependOnServer(t *testing.T) {
	withStops(t, func(t *testing.T, s *stopping) {
		before, began := s.latest(), time.Now()
		assert.Equal(t, api.HandOverReply{Product: "shop", Server: "db4", Free: true}, s.handOver("db4"))
		assert.Equal(t, before, s.latest())
		assert.Zero(t, time.Since(began))
	})
}

func TestFailedShutdownHandOverRecordsReasonInHistory(t *testing.T) {
	observe := func(s *stopping) {
		s.Must(journal.Command{Mode: &journal.SetMode{Product: "shop", Mode: topology.Observe}})
	}
	pause := func(s *stopping) {
		_, err := s.service.Pause(s.t.Context(), requests.Caller{Actor: "alice"}, "shop", api.PauseRequest{Reason: "rack move"})
		require.NoError(s.t, err)
	}
	brake := func(s *stopping) {
		s.Must(journal.Command{Actor: "alice", Brake: &journal.Brake{Mode: journal.BrakeOn, Reason: "network work"}})
	}
	for name, c := range map[string]struct {
		prepare     func(*stopping)
		server, why string // no why: it hands over
	}{
		"master in observe mode": {observe, "db1", "mode is observe"},
		"acker in observe mode":  {observe, "db2", "mode is observe"},
		"master in a pause":      {pause, "db1", "paused by alice"},
		"acker in a pause":       {pause, "db2", ""},
		"master under the brake": {brake, "db1", "alice put the global brake on"},
		"acker under the brake":  {brake, "db2", ""},
		"no heir":                {func(s *stopping) { s.down = []string{"db2", "db3"} }, "db1", "db2 does not answer"},
		"no other acker":         {func(s *stopping) { s.down = []string{"db3", "db4"} }, "db2", "no other server can acknowledge"},
		"acker of a dead master": {func(s *stopping) { s.down = []string{"db1"} }, "db2", "may be needed for a failover"},
		"a plan that never ends": {func(s *stopping) { s.Runs = false }, "db1", "did not end within 20s"},
	} {
		t.Run(name, func(t *testing.T) {
			withStops(t, func(t *testing.T, s *stopping) {
				c.prepare(s)
				began, reply := time.Now(), s.handOver(c.server)
				assert.LessOrEqual(t, time.Since(began), control.HandOverTimeout)
				assert.Equal(t, "db1", s.chain().Master())
				require.Equal(t, c.why == "", reply.Free, reply.Why)
				if !reply.Free {
					assert.Contains(t, reply.Why, c.why)
					assert.Equal(t, journal.ResultSkipped, s.latest().Result)
					assert.Contains(t, s.latest().Outcome, c.why)
				}
			})
		})
	}
}

func TestShutdownHandOverFailsIfSwitchoverIsRolledBack(t *testing.T) {
	withStops(t, func(t *testing.T, s *stopping) {
		s.Runs = false
		replied := make(chan api.HandOverReply)
		go func() { replied <- s.handOver("db1") }()
		synctest.Wait()
		plan := s.State().Products["shop"].Open.Plan
		s.Must(journal.Command{Abort: &journal.EndPlan{Product: "shop", Plan: plan.ID, Why: "a long statement"}})
		s.Finish("shop")
		reply := <-replied
		assert.False(t, reply.Free)
		assert.Contains(t, reply.Why, "a long statement")
	})
}

// TestMasterShutdownDoesNotPromoteServerThatIsAlsoShuttingDown: the candidate announces its stop while the master waits for an open plan.
func TestMasterShutdownDoesNotPromoteServerThatIsAlsoShuttingDown(t *testing.T) {
	withStops(t, func(t *testing.T, s *stopping) {
		s.Must(journal.Command{Accept: &promote.Plan{Product: "shop", Kind: promote.Publish, Epoch: s.chain().Epoch,
			Steps: []promote.Step{{Goal: promote.Published}}, Commit: 1}})
		replied := make(chan api.HandOverReply)
		for _, server := range []string{"db1", "db2"} {
			go func() { replied <- s.handOver(server) }()
			synctest.Wait()
		}
		s.Finish("shop")
		for range 2 {
			reply := <-replied
			assert.True(t, reply.Free, reply.Why)
		}
		assert.Equal(t, "db3", s.chain().Master())
		assert.Equal(t, []string{"db4"}, s.chain().Ackers)
	})
}

func TestGuardMayAnnounceShutdownOnlyOfItsOwnServer(t *testing.T) {
	withStops(t, func(t *testing.T, s *stopping) {
		_, err := s.service.HandOver(t.Context(), requests.Caller{Actor: "db3", Guard: true},
			api.HandOverRequest{UUID: apitest.Facts()["db1"].UUID})
		assert.ErrorContains(t, err, "says nothing about server db1")
		assert.Equal(t, "db1", s.chain().Master())
	})
}

func TestDoctorReportsMissingOrSilentGuards(t *testing.T) {
	withStops(t, func(t *testing.T, s *stopping) {
		s.FactsAt = map[string]topology.Facts{"10.0.0.1:3306": {}, "10.0.0.2:3306": {}, "10.0.0.3:3306": {}}
		poll := func(server string) {
			_, _ = s.service.PollGuard(t.Context(), requests.Caller{Actor: server, Guard: true},
				api.GuardRequest{UUID: apitest.Facts()[server].UUID})
		}
		poll("db2")
		go func() { // it finds the leader while doctor runs
			time.Sleep(2 * time.Second)
			poll("db1")
		}()
		found, err := s.service.Doctor(t.Context(), "shop")
		require.NoError(t, err)
		var said []string
		for _, f := range found {
			said = append(said, f.Server+" "+f.Level+": "+f.Found)
		}
		assert.Equal(t, []string{"db1 " + api.LevelOK + ": its guard is connected to the leader",
			"db2 " + api.LevelWarn + ": its guard has been silent for 5s", "db3 " + api.LevelWarn + ": no guard has reported to the leader"}, said)
	})
}

func TestBackupRequestWaitsForDumpServiceToStart(t *testing.T) {
	withStops(t, func(t *testing.T, s *stopping) {
		go func() {
			time.Sleep(2 * time.Second)
			_, err := s.service.ReportBackups(t.Context(), "shop", wire.Report{Server: "db4", Instance: "first"})
			assert.NoError(t, err)
		}()
		_, err := s.service.RequestSnapshot(t.Context(), "shop")
		assert.NoError(t, err)
	})
}

func TestMasterShutdownAbortsTheReservingOfHarmlessGTIDs(t *testing.T) {
	withStops(t, func(t *testing.T, s *stopping) {
		s.Must(journal.Command{Accept: &promote.Plan{Product: "shop", Kind: promote.Mend, Rule: topology.RuleGTIDsHarmless,
			Epoch: s.chain().Epoch, Steps: []promote.Step{{Goal: promote.Burned, Server: "db1"}}, Commit: 1}})
		reply := s.handOver("db1")
		assert.True(t, reply.Free, reply.Why)
		assert.Equal(t, "db2", s.chain().Master())
	})
}

// lackRows records a comparison in which all replicas lack the same rows.
func (s *stopping) lackRows() {
	v := journal.Verification{Epoch: s.chain().Epoch, Master: "db1", Began: time.Now()}
	for _, name := range []string{"db2", "db3", "db4"} {
		v.Replicas = append(v.Replicas, journal.ComparedReplica{Server: name, Result: journal.DataDiffersAlike,
			Findings: []journal.TableFinding{{Table: "`shop`.`orders`", Kind: journal.RowsMissing}}})
	}
	s.Must(journal.Command{Verified: &journal.SetVerification{Product: "shop", Verification: v}})
}

func TestMasterWithoutAnEqualHeirIsAwaited(t *testing.T) {
	withStops(t, func(t *testing.T, s *stopping) {
		s.lackRows()
		began := time.Now()
		reply := s.handOver("db1")
		assert.Zero(t, time.Since(began))
		assert.False(t, reply.Free)
		assert.Contains(t, reply.Why, "db2 has other data than db1 in `shop`.`orders`")
		assert.Equal(t, "db1", s.chain().Master())
		require.NotNil(t, s.chain().Stop)
		assert.Len(t, s.chain().Stop.Unequal, 2)
	})
}

func TestStopInAPauseIsRecordedToo(t *testing.T) {
	withStops(t, func(t *testing.T, s *stopping) {
		_, err := s.service.Pause(t.Context(), requests.Caller{Actor: "alice"}, "shop", api.PauseRequest{Reason: "rack move"})
		require.NoError(t, err)
		require.False(t, s.handOver("db1").Free)
		assert.Nil(t, s.chain().Stop, "all are equal")
		s.lackRows()
		require.False(t, s.handOver("db1").Free)
		assert.NotNil(t, s.chain().Stop, "the pause may end before the master is back")
	})
}

func TestMasterThatIsGoneNeitherMakesNorRemovesTheRecordOfAStop(t *testing.T) {
	withStops(t, func(t *testing.T, s *stopping) {
		s.lackRows()
		s.down = []string{"db1"}
		require.False(t, s.handOver("db1").Free)
		assert.Nil(t, s.chain().Stop, "it has failed")
		s.down = nil
		require.False(t, s.handOver("db1").Free)
		s.down = []string{"db1"}
		require.False(t, s.handOver("db1").Free)
		assert.NotNil(t, s.chain().Stop, "it has stopped without waiting for the answer")
	})
}
