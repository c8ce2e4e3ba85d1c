package api

import (
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

// Fitness is what the table of requirements says of a chain.
type Fitness struct {
	// Protected says that recent facts prove every acknowledged write to be on two servers. ProtectedWhy says what is missing.
	Protected    bool   `json:"protected"`
	ProtectedWhy string `json:"protectedWhy,omitempty"`
	// Unmet are the requirements that servers fail, by server.
	Unmet    map[string][]topology.Unmet `json:"unmet,omitempty"`
	Warnings []topology.Warning          `json:"warnings,omitempty"`
}

func fitnessOf(a *topology.Assessment) Fitness {
	f := Fitness{Unmet: map[string][]topology.Unmet{}, Warnings: a.Warnings()}
	f.Protected, f.ProtectedWhy = a.Protection()
	for _, s := range a.Chain.Servers {
		if unmet := a.Unmet(s.Name); len(unmet) > 0 {
			f.Unmet[s.Name] = unmet
		}
	}
	return f
}

// excluded says that a server is alive and cannot take part at all. The rules treat it as out of reach.
func excluded(a *topology.Assessment, name string) bool {
	return !a.Up(name) && a.Alive(name) && slices.ContainsFunc(topology.Requirements, func(r topology.Requirement) bool {
		return r.Essential && a.Fails(name, r.Name)
	})
}

// hiddenAlerts are the alerts that the verdict hides. One about the verdict's own server mostly says the same again.
func hiddenAlerts(a *topology.Assessment, shown topology.Verdict) []topology.Verdict {
	return slices.DeleteFunc(a.Alerts(), func(v topology.Verdict) bool {
		row := v.Row()
		ownNews := v.Rule == topology.RuleWritesStalled || row.Severity == topology.Critical && !row.AboutMaster
		return v.Rule == shown.Rule || v.Server != "" && v.Server == shown.Server && !ownNews
	})
}

// NeedsAttention says that the product is not simply healthy.
func (p Product) NeedsAttention() bool {
	return p.Verdict.Action != topology.None || p.Open != nil || len(p.Also) > 0 || !p.Protected && p.Policy.Durability == topology.SemiSync
}

// Unmet are the requirements that the product's servers fail, by server.
func (p Product) Unmet() map[string][]topology.Unmet {
	out := map[string][]topology.Unmet{}
	for _, s := range p.Servers {
		out[s.Name] = s.Unmet
	}
	return out
}

// Comparison is the outcome of the latest "failoverd verify". It is a record of the past: Server.Suspect says what holds now.
type Comparison struct {
	Result  journal.Equality `json:"result"`
	Ended   time.Time        `json:"ended"`
	Summary string           `json:"summary"`
}

func comparisonOf(v *journal.Verification) *Comparison {
	if v == nil {
		return nil
	}
	return &Comparison{Result: v.Result(), Ended: v.Ended, Summary: v.Summary()}
}
