package control_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/test/apitest"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

var (
	alice = requests.Caller{Actor: "alice"}
	db5   = api.AddServerRequest{Name: "db5", Host: "10.0.0.5", Port: 3306, Seat: topology.Slave}
)

// shopWithDB5 returns a healthy shop beside which db5 answers. The doctor finds the failed checks at db5.
func shopWithDB5(databases []string, failed ...string) (*apitest.Backend, *control.Service) {
	b := apitest.New()
	b.AddShop("shop")
	views, facts := apitest.HealthyViews("shop"), apitest.Facts()["db4"]
	facts.UUID, facts.ServerID, facts.Link, facts.Executed, facts.Databases = newDisk, 5, nil, gtidset.Set{}, databases
	for _, v := range views {
		v.Sightings["db5"] = topology.Sighting{Server: "db5", Contact: topology.Answered, Facts: &facts, FactsAge: 1}
	}
	b.See("shop", views...)
	for _, check := range failed {
		b.Findings = append(b.Findings, api.Finding{Server: "db5", Level: api.LevelError, Check: check, Text: "found"})
	}
	return b, apitest.NewService(b, apitest.Options{Now: b.Now})
}

func TestNewServerIsRefusedOnlyForBlockingFindings(t *testing.T) {
	for name, c := range map[string]struct {
		failed                        string
		replace, backup, added, loses bool
	}{
		"no accounts":                   {failed: "accounts", replace: true},
		"errant transactions":           {failed: topology.ReqErrant, loses: true},
		"errant transactions, given up": {failed: topology.ReqErrant, replace: true, added: true, loses: true},
		"foreign data, given up":        {failed: topology.ReqForeignData, replace: true, added: true, loses: true},
		"no donor":                      {failed: topology.ReqFirstCopy},
		"no donor, but a backup":        {failed: topology.ReqFirstCopy, backup: true, added: true},
	} {
		t.Run(name, func(t *testing.T) {
			b, service := shopWithDB5(nil, c.failed)
			ask := db5
			ask.ReplaceData, ask.FromBackup, ask.DryRun = c.replace, c.backup, true
			preview, err := service.AddServer(t.Context(), alice, "shop", ask)
			require.NoError(t, err)
			assert.Equal(t, c.added, preview.Refusal == nil)
			assert.Equal(t, c.loses, preview.LosesData)

			ask.DryRun = false
			_, err = service.AddServer(t.Context(), alice, "shop", ask)
			assert.Equal(t, c.added, err == nil, "a caller that ignores the dry run is refused too: %v", err)
			_, added := b.State().Products["shop"].Chain.Server("db5")
			assert.Equal(t, c.added, added)
		})
	}
}

func TestNewEmptyServerIsClonedOnlyOnce(t *testing.T) {
	b, service := shopWithDB5(nil)
	_, err := service.AddServer(t.Context(), alice, "shop", db5)
	require.NoError(t, err)
	for range 2 {
		now, err := service.Admit(t.Context(), alice, "shop", "db5", api.AdmitRequest{})
		require.NoError(t, err)
		assert.Equal(t, api.AdmissionWaiting, now.State)
		assert.Equal(t, uint64(1), now.Plan)
	}
	assert.Equal(t, promote.Rebuild, b.State().Products["shop"].Open.Plan.Kind)

	db6 := api.AddServerRequest{Name: "db6", Host: "10.0.0.6", Port: 3306, Seat: topology.Slave}
	_, err = service.AddServer(t.Context(), alice, "shop", db6)
	assert.ErrorIs(t, err, journal.ErrStale, "the next server waits for the open plan")
}

func TestUnrelatedDataOnNewServerIsOverwrittenOnlyOnRequest(t *testing.T) {
	b, service := shopWithDB5([]string{"crm"}, topology.ReqForeignData)
	ask := db5
	_, err := service.AddServer(t.Context(), alice, "shop", ask)
	require.ErrorContains(t, err, "--replace-data")
	ask.ReplaceData = true
	_, err = service.AddServer(t.Context(), alice, "shop", ask)
	require.NoError(t, err)

	_, err = service.Admit(t.Context(), alice, "shop", "db5", api.AdmitRequest{})
	require.ErrorContains(t, err, "db5 is not as a server of shop must be")
	require.Nil(t, b.State().Products["shop"].Open)

	now, err := service.Admit(t.Context(), alice, "shop", "db5", api.AdmitRequest{ReplaceData: true})
	require.NoError(t, err)
	assert.Equal(t, b.State().Products["shop"].Open.Plan.ID, now.Plan)
}
