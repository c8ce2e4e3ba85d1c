package topology

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestStopIsRecordedOnlyForAMasterWithAnUnequalHeir(t *testing.T) {
	uncompared := func(name string) change { return listed(name, func(s *Server) { s.Uncompared = true }) }
	assert.Nil(t, changed(t, having("abcd")).MasterStop(nil))
	assert.Nil(t, changed(t, uncompared("d")).MasterStop(nil), "the dump slave is no heir")

	stop := changed(t, having("abd"), having("c", "sql_mode", "")).MasterStop(map[string]string{"b": "it lacks a trigger"})
	require.NotNil(t, stop)
	assert.Equal(t, "it lacks a trigger", stop.Unequal["b"])
	assert.Contains(t, stop.Unequal["c"], "c would give other results than a")
}

func TestStopEndsWhenTheMasterIsBackOrGoesOnRunning(t *testing.T) {
	stop := &MasterStop{Server: "a", Process: "first", Uptime: Duration(time.Hour)}
	runs := func(process string, uptime time.Duration) change {
		return at("a", func(f *Facts) {
			f.Process = process
			f.Uptime = Duration(uptime)
		})
	}
	closed := at("a", func(f *Facts) { f.ReadOnly = true })
	for name, try := range map[string]struct {
		change change
		ended  bool
	}{
		"it has not stopped yet": {runs("first", time.Hour+20*time.Second), false},
		"it shuts down slowly":   {together(runs("first", 2*time.Hour), closed), false},
		"it is away":             {masterKilled, false},
		"it is back":             {together(runs("second", time.Second), closed), true},
		"it did not stop":        {runs("first", time.Hour+2*time.Minute), true},
	} {
		p := changed(t, try.change, func(c *Case) { c.Chain.Stop = stop })
		found, _ := p.Findings()
		assert.Equal(t, !try.ended, p.MasterStopped(), name)
		assert.Equal(t, try.ended, found.StopEnded == stop, name)
	}
}
