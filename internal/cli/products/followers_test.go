package products

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/api"
)

func TestSwitchoverDoesNotWaitForLongSilentWebServers(t *testing.T) {
	f := func(name string, epoch uint64, away bool) api.Follower {
		return api.Follower{Name: name, Epochs: map[string]uint64{"shop": epoch}, Away: away}
	}
	before := api.Followers{Complete: true, Followers: []api.Follower{f("a", 1, false), f("b", 1, false), f("c", 1, true), f("d", 1, false)}}
	now := api.Followers{Complete: true, Followers: []api.Follower{f("a", 2, false), f("b", 1, true), f("c", 1, true), f("new", 1, false)}}
	names := func() (out []string) {
		moved, missing := splitFollowers(now, before, "shop", 2)
		assert.Equal(t, 1, moved)
		for _, f := range missing {
			out = append(out, f.Name)
		}
		return out
	}
	assert.Equal(t, []string{"b", "new"}, names(), "b fell silent after the switchover began, c before it, and d was stopped")
	now.Complete = false
	assert.Equal(t, []string{"b", "new", "d"}, names(), "a new leader may not have heard of d yet")

	for _, c := range []struct {
		enough     percentFlag
		moved, all int
		want       bool
	}{{95, 95, 100, true}, {95, 94, 100, false}, {95, 19, 20, true}, {100, 19, 20, false}, {95, 18, 19, false}, {1, 0, 3, false}} {
		assert.Equal(t, c.want, c.enough.reached(c.moved, c.all), "%+v", c)
	}
}
