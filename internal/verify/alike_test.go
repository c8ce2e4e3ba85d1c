package verify

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

func TestReplicasThatAllDifferFromMasterIdenticallyAreNotBarred(t *testing.T) {
	table := journal.TableFinding{Table: "copy", Kind: journal.TableMissing}
	row := journal.TableFinding{Table: "t", Kind: journal.RowsMissing, First: "1", Last: "1"}
	other := journal.TableFinding{Table: "t", Kind: journal.RowsMissing, First: "2", Last: "2"}
	unread := journal.TableFinding{Table: "copy", Kind: journal.NotCompared}
	type found = map[string][]journal.TableFinding
	for name, c := range map[string]struct {
		found           found
		doubted, barred string
	}{
		"a table of the master's own": {found: found{"b": {table}, "c": {table}}},
		"an unlogged row":             {found: found{"b": {row}, "c": {row}}},
		"one has damage too":          {found: found{"b": {table}, "c": {table, row}}, barred: "c"},
		"different rows":              {found: found{"b": {row}, "c": {other}}, barred: "bc"},
		"the other is equal":          {found: found{"b": {table}, "c": nil}, barred: "b"},
		"the other was not compared":  {found: found{"b": {table}, "c": {unread}}},
		"a row without a witness":     {found: found{"b": {row}}, barred: "b"},
		"a filter explains it":        {found: found{"b": {row}, "c": {row}}, doubted: "b", barred: "b"},
	} {
		t.Run(name, func(t *testing.T) {
			r := &run{seen: observations{}, chain: topology.Chain{Product: "shop", Servers: []topology.Server{{Name: "a", Seat: topology.Master}}}}
			for _, server := range []string{"b", "c"}[:len(c.found)] {
				replica, s := NewReplica(server, nil), topology.Server{Name: server}
				for _, f := range c.found[server] {
					replica.findings[Name{Table: f.Table}] = []journal.TableFinding{f}
				}
				if server == c.doubted {
					s.Doubt = &topology.Suspicion{}
				}
				r.Replicas, r.chain.Servers, r.seen[server] = append(r.Replicas, replica), append(r.chain.Servers, s), observation{data: server}
			}
			v, barred := r.result(nil), ""
			for _, replica := range v.Replicas {
				if replica.Result == journal.DataDiffers {
					barred += replica.Server
				}
			}
			assert.Equal(t, c.barred, barred)
			require.Equal(t, journal.DataDiffers, v.Reported().Result())
			alike := v.Difference(r.chain) != nil
			assert.Equal(t, c.barred == "" || c.barred == "c" || c.doubted != "", alike)

			promoted := topology.Chain{Epoch: 1, Servers: []topology.Server{{Name: "b", Seat: topology.Master}, {Name: "a"}}}
			after := v.Difference(promoted)
			require.Equal(t, alike, after != nil, "a promotion ends no difference")
			if alike {
				assert.Equal(t, []string{"a"}, after.Replicas)
			}
			promoted.Servers = promoted.Servers[:1]
			assert.Nil(t, v.Difference(promoted), "the server that differs has left")
		})
	}
}
