package topology

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestStoppedServerGetsANewDataDirectoryOnlyThroughTheGate(t *testing.T) {
	down := func(names string) change { return missed(names, Refused, time.Minute) }
	never := func(c *Case) { c.Chain.Policy.Rebuild = RebuildNever }
	for fact, c := range map[string]struct {
		is        change
		old       Remains
		objection string
		ask       bool
	}{
		"the others have all that it has":   {down("b"), Remains{Logged: ofMaster(1, 80)}, "", false},
		"a chain of two":                    {together(down("b"), onlyTwo), Remains{Logged: ofMaster(1, 80)}, "", false},
		"its errant transactions are kept":  {down("b"), Remains{Logged: strayOfB, Kept: true}, "", false},
		"they would be deleted":             {down("b"), Remains{Logged: strayOfB}, "only b holds", true},
		"unreadable files would be deleted": {down("b"), Remains{Unreadable: true}, "it is not known", true},
		"only the master is left":           {down("bcd"), Remains{Unreadable: true, Kept: true}, "2 other servers", true},
		"the master is down too":            {down("ab"), Remains{Kept: true}, "master a does not answer", false},
		"the master has lost data":          {together(down("b"), executed("a", ofMaster(1, 9))), Remains{Kept: true}, "master a lacks", false},
		"the policy forbids it":             {together(down("b"), never), Remains{Kept: true}, "rebuild: never", false},
	} {
		against, _ := changed(t, marked, c.is).ReinitObjections("b", c.old)
		if c.objection == "" {
			assert.Empty(t, against, fact)
		} else if assert.Len(t, against, 1, fact) {
			assert.Contains(t, against[0].Text, c.objection, fact)
			assert.Equal(t, c.ask, against[0].Ask, fact)
		}
	}
}
