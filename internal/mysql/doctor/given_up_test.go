package doctor

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology"
)

func TestNobodyIsAdvisedToPersistAValueThatMyCnfDoesNotHave(t *testing.T) {
	zone := func(value string, unsaved bool) topology.Facts {
		return topology.Facts{Variables: topology.Variables{
			{Name: topology.VarTimeZone, Value: value, Likeness: topology.Everywhere, Unsaved: unsaved}}}
	}
	for name, try := range map[string]struct {
		givenUp  []topology.GivenUp
		last     *topology.Promotion
		advice   string
		persists bool
	}{
		"the replica is the odd one": {advice: "SET PERSIST time_zone = '+00:00'", persists: true},
		"a rollout": {givenUp: []topology.GivenUp{{Server: "a", Name: topology.VarTimeZone, Value: "+00:00", Next: "+09:00"}},
			advice: "restart MySQL here"},
		"a failover": {last: &topology.Promotion{From: "c", To: "a", Carried: []topology.Setting{{Name: topology.VarTimeZone, Value: "+00:00"}}},
			advice: "my.cnf: default_time_zone = +00:00"},
	} {
		chain := topology.Chain{Product: "shop", GivenUp: try.givenUp, Last: try.last, Servers: []topology.Server{
			{Name: "a", Seat: topology.Master, Standing: topology.In}, {Name: "b", Seat: topology.Candidate, Standing: topology.In}}}
		facts := map[string]topology.Facts{"a": zone("+00:00", try.last != nil), "b": zone("+09:00", false)}
		said := ""
		for _, s := range chain.Servers {
			e := serverState{place: newServerContext(chain, s), Facts: facts[s.Name]}
			for _, f := range e.checkSettings(chain.Fitness(facts)) {
				said += fmt.Sprintln(f.Mend)
			}
		}
		assert.Contains(t, said, try.advice, name)
		if !try.persists {
			assert.NotContains(t, said, "SET PERSIST", name)
		}
	}
}
