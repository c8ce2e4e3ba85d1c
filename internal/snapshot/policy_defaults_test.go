package snapshot

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/object"
)

func TestDefaultLimitOfBasesRemovesNoBaseThatWasStoredWithoutIt(t *testing.T) {
	for name, c := range map[string]struct {
		second FoundPolicy
		want   *int
	}{
		"new stores":                 {FoundPolicy{}, new(2)},
		"a store with a base":        {FoundPolicy{Bases: 1}, new(0)},
		"a stored limit":             {FoundPolicy{Policy: &Policy{Bases: new(5)}}, new(5)},
		"no limit is stored":         {FoundPolicy{Policy: &Policy{Bases: new(0)}}, new(0)},
		"bases that are not counted": {FoundPolicy{Uncounted: true}, nil},
		"a silent store":             {FoundPolicy{Err: object.ErrUnavailable}, nil},
	} {
		configured := ConfiguredPolicy{FirstBases: 2, Stores: []PolicyStore{{Name: "a", URL: "file:///a"}, {Name: "b", URL: "file:///b"}}}
		got := ResolvePolicy(configured, map[string]FoundPolicy{"file:///a": {}, "file:///b": c.second}, nil, time.Now())
		assert.Equal(t, c.want, got.Policy.Bases, name)
		assert.Empty(t, got.Weaker, name)
	}
}
