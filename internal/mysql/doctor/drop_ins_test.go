package doctor

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestDropInsAreReportedAsTheyRan(t *testing.T) {
	for name, c := range map[string]struct {
		dropIns
		requirement string
		level       Level
		found       string
	}{
		"first stop is safe":           {dropIns{marks: []string{markStop}}, "stops-closed", OK, "read-only"},
		"first stop is outdated":       {dropIns{marks: []string{markStop}}, "hands-over", Warn, "outdated"},
		"stop without guard.env":       {dropIns{marks: []string{markStop, markStop2}}, "hands-over", Warn, "guard.env"},
		"stop hands over":              {dropIns{marks: []string{markStop, markStop2, markHandOver}}, "hands-over", OK, "hand-over"},
		"no mark":                      {dropIns{}, "stops-closed", Warn, "outside its unit"},
		"the mysqld of a postinst":     {dropIns{packageSocket: "/tmp/tmp.x/mysqld.sock"}, "stops-closed", Fail, "upgrade of a package"},
		"first rewind is outdated":     {dropIns{marks: []string{markRewind}}, "rewinds", Warn, "outdated"},
		"rewind did not run":           {dropIns{marks: []string{markRewind2}}, "rewinds", Warn, "reached no watcher"},
		"rewind is installed":          {dropIns{marks: []string{markRewindNext}}, "rewinds", OK, "before the next start"},
		"rewind failed, then a reload": {dropIns{marks: []string{markRewind2, markRewindNext}}, "rewinds", Warn, "reached no watcher"},
		"rewind ran":                   {dropIns{marks: []string{markRewind, markRewind2}}, "rewinds", OK, "read the binary log"},
	} {
		f := finding(t, judged(serverState{dropIns: c.dropIns}), "db1", c.requirement)
		assert.Equal(t, c.level, f.Level, name)
		assert.Contains(t, f.Found, c.found, name)
	}
}
