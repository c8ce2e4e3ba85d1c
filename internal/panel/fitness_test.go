package panel

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/test/apitest"
	"github.com/failoverd/failoverd/internal/topology"
)

func TestProductPageShowsUnmetRequirementsAndDataDifferences(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "users")
	views := apitest.HealthyViews("users")
	views[0].Sightings["db1"].Facts.Replicas = []topology.Replica{{Host: "10.0.99.1", Session: 41, SemiSync: true}}
	views[0].Sightings["db3"].Facts.Partial = []string{"REPLICATE_IGNORE_DB <i>logs</i>"}
	w.backend.See("users", views...)
	differs := journal.ComparedReplica{Server: "db4", Result: journal.DataDiffers,
		Findings: []journal.TableFinding{{Table: "`users`.`<i>t</i>`", Kind: journal.RowsDiffer}}}
	w.backend.Must(journal.Command{Verified: &journal.SetVerification{Product: "users", Verification: journal.Verification{
		Epoch: 1, Master: "db1", Ended: w.backend.Now(), Replicas: []journal.ComparedReplica{differs}}}})

	b := openSite(t, w)
	b.visit("/products/users")
	b.Sees("10.0.99.1 (replica of db1) has semi-sync on and is not in the inventory")
	b.Sees("Not protected.")
	b.Holds(`document.body.innerText.split('REPLICATE_IGNORE_DB').length === 2`)
	b.Sees("db3 fails filters: REPLICATE_IGNORE_DB <i>logs</i>")
	b.Sees("db4 differs in `users`.`<i>t</i>`")
	assert.Empty(t, b.Complaints())
}
