package settings

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/internal/topology"
)

// ForDoctor returns the chain with what the master's option files have given up by now, for a person may just have changed them. It also
// names the values that a promotion of 0.8.0 has persisted. In that chain those are given up too, so that no repair spreads them.
func (s *Service) ForDoctor(ctx context.Context, chain topology.Chain) (topology.Chain, []api.Finding) {
	if live, err := s.Runner.Watcher.Live(ctx, chain.Product, false); err == nil {
		chain.GivenUp = s.RecordGivenUp(ctx, live.Case.Assess())
	}
	persisted := s.Runner.Watcher.State().PersistedByPromotions(chain.Product)
	if len(persisted) == 0 {
		return chain, nil
	}
	var names []string
	for _, p := range persisted {
		names = append(names, p.Name)
	}
	table, err := s.Table(ctx, chain.Product, names)
	if err != nil { // the findings about the servers say why
		return chain, nil
	}
	values, found := stillPersisted(chain.Product, persisted, table)
	chain.GivenUp = slices.Concat(chain.GivenUp, values)
	return chain, found
}

// stillPersisted returns those of the values that still outrank my.cnf, and a finding for each.
func stillPersisted(product string, all []journal.Persisted, table api.ProductSettings) (values []topology.GivenUp, found []api.Finding) {
	for _, p := range all {
		at, _ := settingAt(table, p.Name, p.Server)
		if at.Next.From != api.FromPersist || !variables.Gives(p.Value, at.Next.Value) {
			continue
		}
		values = append(values, topology.GivenUp{Server: p.Server, Name: p.Name, Value: p.Value, Persisted: true})
		if p.Name == topology.VarCollation { // it has set that too
			set, _, _ := strings.Cut(p.Value, "_")
			values = append(values, topology.GivenUp{Server: p.Server, Name: topology.VarCharacterSet, Value: set, Persisted: true})
		}
		f := api.Finding{Product: product, Server: p.Server, Check: topology.ReqSavedSettings, Level: api.LevelWarn,
			Found: fmt.Sprintf("%s = %s, persisted by a promotion of failoverd 0.8.0", p.Name, api.SettingText(p.Value)),
			Fix:   fmt.Sprintf("failoverd settings %s --reset %s", product, p.Name)}
		if at.Overrides != nil {
			f.Found += " (my.cnf: " + api.SettingText(*at.Overrides) + ")"
		}
		f.Text = f.Found + ": it wins over my.cnf. The repair gives each server the value of its own my.cnf, so check those first"
		if !slices.Contains(found, f) {
			found = append(found, f)
		}
	}
	return values, found
}
