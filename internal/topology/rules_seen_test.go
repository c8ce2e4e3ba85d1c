package topology

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestStaleServersServeReadsAgainOnceTheyCatchUp(t *testing.T) {
	link := func(l Link) *Facts {
		l.SourceAddr, l.IO, l.SQL = "a:3306", On, On
		return &Facts{UUID: "b", SuperReadOnly: true, Link: &l}
	}
	stale := func(was []string, b *Facts, master Contact) []string {
		c := Case{Watchers: 1, Chain: Chain{Policy: DefaultPolicy(), Stale: was, Servers: []Server{
			{Name: "a", Host: "a", Port: 3306, Seat: Master, Standing: In}, {Name: "b", Host: "b", Port: 3306, Seat: Candidate, Standing: In}}},
			Views: []View{{Watcher: "w1", Sightings: map[string]Sighting{
				"a": {Contact: master, Facts: &Facts{UUID: "a"}}, "b": {Contact: Answered, Facts: b}}}}}
		return c.Assess().Stale()
	}
	const minute = Duration(time.Minute)
	was := []string{"b"}
	for _, c := range []struct {
		fact  string
		was   []string
		link  Link
		stale []string
	}{
		{"well", nil, Link{}, nil},
		{"a little behind", nil, Link{Behind: minute - minute/6}, nil},
		{"too far behind for the last reader", nil, Link{Behind: 5*minute + minute/6}, was},
		{"not yet well again", was, Link{Behind: 5*minute - minute/6}, was},
		{"well again", was, Link{Behind: minute / 6}, nil},
		{"silent", nil, Link{Silence: 2 * minute}, was},
		{"silent, with a heartbeat that comes rarely", nil, Link{Silence: minute + minute/4, Heartbeat: minute / 2}, nil},
		{"delayed on purpose", nil, Link{Delay: 60 * minute}, was},
	} {
		assert.Equal(t, c.stale, stale(c.was, link(c.link), Answered), c.fact)
		assert.Equal(t, c.was, stale(c.was, link(c.link), Silent), "%s: with the master gone nothing changes", c.fact)
	}
}
