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
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

const newDisk = "99999999-0000-4000-8000-000000000000"

// aloneViews are what the watchers see of a shop in which only db3 answers.
func aloneViews(f topology.Facts) []topology.View {
	views := apitest.HealthyViews("shop")
	for _, v := range views {
		for name := range v.Sightings {
			v.Sightings[name] = topology.Sighting{Server: name, Contact: topology.Refused, Error: "connection refused",
				Unanswered: topology.Duration(time.Minute)}
		}
		v.Sightings["db3"] = topology.Sighting{Server: "db3", Contact: topology.Answered, Facts: &f}
	}
	return views
}

// leader adds to each case what a controller adds that has seen no donor for long.
type leader struct {
	*apitest.Backend
	service *control.Service
}

func newLeader() *leader {
	l := &leader{Backend: apitest.New()}
	l.AddShop("shop")
	l.service = control.New(l, control.Config{Clock: requests.WallClock(time.Now)})
	return l
}

func (l *leader) Live(ctx context.Context, product string, look bool) (requests.Live, error) {
	live, err := l.Backend.Live(ctx, product, look)
	live.Case.Backups = l.service.DumpServices.Backups(product, time.Now())
	live.Case.Backups.NoDonorFor = topology.Duration(time.Hour)
	live.Verdict = topology.Judge(live.Case)
	return live, err
}

// TestDumpServiceRestoresBackupToOnlySurvivingServer plays the dump service of a product whose servers are dead but for one on
// a new disk.
func TestDumpServiceRestoresBackupToOnlySurvivingServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newLeader()
		b.Must(journal.Command{UUIDs: &journal.SetUUIDs{Product: "shop",
			UUIDs: map[string]string{"db3": "33333333-0000-4000-8000-000000000000"}}})
		report := wire.Report{Instance: "one", Server: "db4"}
		order := func() *wire.Refill {
			orders, err := b.service.ReportBackups(t.Context(), "shop", report)
			require.NoError(t, err)
			return orders.Refill
		}
		live := func() requests.Live {
			live, err := b.Live(t.Context(), "shop", false)
			require.NoError(t, err)
			return live
		}
		said := func() *api.Refill { return b.service.DumpServices.RestoreStatus(live(), time.Now()) }
		runPlan := func() topology.Standing {
			require.Equal(t, topology.RuleServerRefill, live().Verdict.Rule)
			b.Must(journal.Command{Accept: promote.For(live().Case, live().Verdict)})
			assert.Nil(t, order(), "not before the plan's last step")
			b.Finish("shop")
			s, _ := live().Case.Chain.Server("db3")
			return s.Standing
		}
		tell := func(told wire.Refilling) {
			told.Instance, told.Server, told.UUID = "one", "db3", newDisk
			require.NoError(t, b.service.ReportRestore("shop", told))
		}

		assert.Nil(t, order())
		assert.Nil(t, said(), "all is well")

		empty := topology.Facts{UUID: newDisk, Version: "9.7.4", ReadOnly: true, SuperReadOnly: true,
			Executed: gtidset.Span(newDisk, 1, 3)}
		b.See("shop", aloneViews(empty)...)
		assert.Contains(t, said().Text, "hold no backup")
		report.Newest = &wire.Copy{}
		assert.Nil(t, order(), "the journal has no order yet")
		assert.Equal(t, topology.Quarantined, runPlan(), "nobody uses it while it is half full")
		assert.Equal(t, &wire.Refill{Server: "db3", Addr: "10.0.0.3:3306", UUID: newDisk}, order())
		assert.Contains(t, said().Text, "will restore it from a backup")

		tell(wire.Refilling{Phase: "load", ForMs: 61_000, Bytes: 34, Total: 100})
		assert.True(t, said().Underway)
		assert.Equal(t, "db3 is being restored from a backup, since 1m1s: load, 34%", said().Text)
		assert.Equal(t, "db3", live().Case.BeingRestored(), "no other server is cloned to it meanwhile")
		tell(wire.Refilling{Failing: "it is not empty"})
		assert.Contains(t, said().Text, "retrying: it is not empty")
		time.Sleep(12 * time.Second)
		require.NotNil(t, order())
		assert.Contains(t, said().Text, "may be too old", "it says nothing any more")

		b.See("shop", apitest.HealthyViews("shop")...)
		assert.Nil(t, order(), "a server can be cloned")

		whole := empty
		whole.Executed = apitest.Facts()["db3"].Executed
		b.See("shop", aloneViews(whole)...)
		require.NotNil(t, order())
		assert.True(t, order().Resume, "the binary log is still replayed")
		tell(wire.Refilling{Restored: "20261122T204500Z-e1-aabbcc"})
		assert.Equal(t, topology.Out, runPlan(), "it comes back by proof")
		assert.False(t, live().Case.Chain.RequestsRestore())
		assert.Nil(t, said())
	})
}
