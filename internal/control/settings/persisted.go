package settings

import (
	"context"
	"fmt"
	"slices"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/internal/topology"
)

// PersistedFindings names the values that a promotion of 0.8.0 has persisted, and that still outrank my.cnf.
func (s *Service) PersistedFindings(ctx context.Context, product string) []api.Finding {
	persisted := s.Runner.Watcher.State().PersistedByPromotions(product)
	if len(persisted) == 0 {
		return nil
	}
	var names []string
	for _, p := range persisted {
		names = append(names, p.Name)
	}
	table, err := s.Table(ctx, product, names)
	if err != nil { // the findings about the servers say why
		return nil
	}
	return stillPersisted(product, persisted, table)
}

func stillPersisted(product string, persisted []journal.Persisted, table api.ProductSettings) (found []api.Finding) {
	for _, p := range persisted {
		at, _ := settingAt(table, p.Name, p.Server)
		if at.Next.From != api.FromPersist || !variables.Gives(p.Value, at.Next.Value) {
			continue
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
	return found
}
