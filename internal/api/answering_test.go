package api

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestOnlyRecentlyHeardWatchersCountAsReachable(t *testing.T) {
	for _, c := range []struct {
		fact          string
		leads         bool
		w2, w3        int64
		text, missing string
		all, majority bool
	}{
		{"all answer", true, 12, 40, "3 of 3 watchers answer", "", true, true},
		{"one was killed", true, 12, 3000, "2 of 3 watchers answer", "w3 does not answer", false, true},
		{"the old leader was never heard", true, -1, 40, "2 of 3 watchers answer", "w2 does not answer", false, true},
		{"a leader has just thawed", true, 9000, 9000, "1 of 3 watchers answer", "w2, w3 do not answer", false, false},
		{"a follower hears its leader only", false, 12, -1, "at least 2 of 3 watchers answer",
			"w1 does not lead and cannot tell whether w3 answers", false, true},
		{"a follower is cut off", false, -1, -1, "at least 1 of 3 watchers answer",
			"w1 does not lead and cannot tell whether w2, w3 answer", false, false},
	} {
		t.Run(c.fact, func(t *testing.T) {
			a := Status{Watcher: "w1", Leads: c.leads, Watchers: []Watcher{{ID: "w1", Voter: true, LastContactMs: -1},
				{ID: "w3", Voter: true, LastContactMs: c.w3}, {ID: "w2", Voter: true, LastContactMs: c.w2}, {ID: "joining"}}}.Answering()
			assert.Equal(t, c.text, a.String())
			assert.Equal(t, c.missing, a.Missing())
			assert.Equal(t, c.all, a.All())
			assert.Equal(t, c.majority, a.Majority())
		})
	}
}
