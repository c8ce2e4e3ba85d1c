package inherited

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/testenv"
)

func pick(t *testing.T, choice string, bed Bed) Site {
	t.Helper()
	site, err := Pick(choice, bed)
	require.NoError(t, err)
	return site
}

func TestTableNamesEachTraitOnce(t *testing.T) {
	names := Site(Traits).Names()
	assert.Len(t, slices.Compact(slices.Sorted(slices.Values(names))), len(names))
	assert.Len(t, probe, 30)
	for _, trait := range Traits {
		assert.False(t, trait.Initialize && trait.OnlyFirst, "%s: all servers of a chain have one template", trait.Name)
		assert.False(t, len(trait.SQL) > 0 && len(trait.Holds) == 0, "%s: nothing is checked", trait.Name)
	}
}

func TestTwentySeedsPickEveryTraitAndOneOfEachGroup(t *testing.T) {
	bed, seen := Bed{Version: "8.4.2", Adopts: true}, map[string]bool{}
	for seed := 1; seed <= 20; seed++ {
		site, groups := pick(t, fmt.Sprint(seed), bed), map[string]bool{}
		assert.Equal(t, site.Names(), pick(t, fmt.Sprint(seed), bed).Names())
		for _, trait := range site {
			assert.False(t, groups[trait.Group], "seed %d: %s", seed, trait.Name)
			seen[trait.Name], groups[trait.Group] = true, trait.Group != ""
		}
	}
	for _, trait := range Traits {
		assert.Equal(t, trait.Scope < Costly, seen[trait.Name], trait.Name)
	}
}

func TestBedGetsOnlyWhatItCanTake(t *testing.T) {
	has := func(name string, bed Bed) bool { return slices.Contains(pick(t, "all", bed).Names(), name) }
	assert.True(t, has("native-passwords", Bed{Version: "8.4.2"}))
	assert.False(t, has("native-passwords", Bed{Version: "9.7.4"}))
	assert.False(t, has("weak-flushes", Bed{}), "it needs a cure")
	assert.False(t, has("other-port", Bed{Adopts: true}))
	assert.False(t, has("errant-alter-user", Bed{Hosts: true}), "hosts begin without replicas")
	assert.Equal(t, []string{"latin1", "orphans"}, pick(t, "orphans,latin1", Bed{}).Names())
	for _, choice := range []string{"", "-1", "latin2", "latin1,utf8mb3", "other-port"} {
		_, err := Pick(choice, Bed{})
		assert.Error(t, err, choice)
	}
}

// Otherwise a check or the probe could pass for no reason.
func TestChecksAndProbeTellTheSiteFromAPristineServer(t *testing.T) {
	if testing.Short() {
		t.Skip("needs real MySQL servers")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	install, err := testenv.FindServer(ctx, nil)
	require.NoError(t, err)
	start := func(s Site) Query {
		chain, err := testenv.NewChain(ctx, s.Chain(testenv.Options{Relaxed: true, Servers: testenv.DefaultServers()[:1]}))
		require.NoError(t, err)
		t.Cleanup(func() { assert.NoError(t, chain.Close()) })
		return At(ctx, chain.Servers[0].DB())
	}
	site := pick(t, "all", Bed{Version: install.Version, Adopts: true}).where(func(t Trait) bool {
		return t.Scope != Costly && t.Refusals == nil && t.Outsider == nil && !(t.Initialize && t.Scope == Demanding)
	})
	old, fresh := start(site), start(nil)
	assert.NoError(t, site.Check(old))
	for _, trait := range site {
		if len(trait.Holds) > 0 {
			assert.Error(t, Site{trait}.Check(fresh), trait.Name)
		}
	}
	answers, differing := Ask(old), 0
	assert.Equal(t, answers, Ask(old))
	for query, answer := range Ask(fresh) {
		assert.NotContains(t, answer, "Error 1064", query)
		if answer != answers[query] {
			differing++
		}
	}
	assert.GreaterOrEqual(t, differing, 20)
}
