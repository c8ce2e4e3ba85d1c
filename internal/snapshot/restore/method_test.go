package restore

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

func TestFasterMethodWinsOnlyIfBothRestoreSameData(t *testing.T) {
	noon := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	way := func(hour int, reaches string, takes time.Duration) methodEstimate {
		return methodEstimate{point: noon.Add(time.Duration(hour) * time.Hour), takes: Estimate{Load: takes},
			reaches: gtidset.Must("11111111-1111-1111-1111-111111111111:" + reaches)}
	}
	gap := errors.New("a gap")
	broken := func(o methodEstimate) methodEstimate { o.err = gap; return o }
	drifted := way(0, "1-9", time.Minute)
	drifted.drifted = true
	slow, fast := way(1, "1-9", time.Hour), way(0, "1-9", time.Minute)
	for name, c := range map[string]struct {
		method        Method
		logical, base methodEstimate
		want          Method
		why           string
		err           error
	}{
		"the base is faster":             {Faster, slow, fast, Physical, "about 1m0s", nil},
		"the snapshot is faster":         {Faster, way(1, "1-9", time.Second), fast, Logical, "about 1s", nil},
		"the base reaches less":          {Faster, slow, way(0, "1-7", time.Minute), Logical, ":8-9", nil},
		"the base reaches more":          {Faster, way(0, "1-7", time.Second), way(1, "1-9", time.Hour), Physical, "lack", nil},
		"rows were changed past the log": {Faster, slow, drifted, Logical, "past the binary log", nil},
		"no log follows the base":        {Faster, slow, broken(fast), Logical, "a gap", nil},
		"a gap lies before the base":     {Faster, broken(way(-1, "1-3", 0)), fast, Physical, "a gap", nil},
		"an older base hides no gap":     {Faster, broken(slow), fast, Logical, "older", gap},
		"physical is forced":             {Physical, way(1, "1-9", time.Second), fast, Physical, "asked", nil},
		"a forced base must reach":       {Physical, slow, way(0, "1-7", time.Minute), Physical, "", ErrMethod},
	} {
		chosen, why, err := chooseMethod(c.method, c.logical, c.base)
		assert.Equal(t, c.want, chosen, name)
		assert.Contains(t, why, c.why, name)
		assert.ErrorIs(t, err, c.err, name)
	}
}

func TestLongBinlogReplayOutweighsFastPhysicalRestore(t *testing.T) {
	size := snapshot.Totals{Bytes: 1e9, Tables: 10}
	logical := Choice{Manifest: snapshot.Manifest{Totals: size}}
	base := Choice{Manifest: snapshot.Manifest{Totals: size, Physical: true}}
	assert.Less(t, base.Estimate().Total(), logical.Estimate().Total())
	base.History = &binlog.History{GTIDs: gtidset.Must("11111111-1111-1111-1111-111111111111:1-5000000")}
	assert.Greater(t, base.Estimate().Total(), logical.Estimate().Total())
}

func TestPhysicalRestoreNeedsMysqldOfSameSeries(t *testing.T) {
	base := snapshot.Manifest{Physical: true, Version: "8.4.2-log"}
	assert.NoError(t, checkRestorable(base, Faster, "8.4.6"))
	assert.ErrorIs(t, checkRestorable(base, Faster, "8.0.42"), ErrMethod)
	assert.ErrorIs(t, checkRestorable(base, Logical, "8.4.6"), ErrMethod)
	assert.ErrorIs(t, checkRestorable(snapshot.Manifest{}, Physical, "8.4.6"), ErrMethod)
}

func TestTimeLeftIncludesLaterRestorePhases(t *testing.T) {
	now := time.Now()
	m := etaMeter{load: time.Minute, replay: time.Hour, began: now}
	assert.True(t, m.update(Progress{Phase: PhaseStartNew}, now))
	assert.Equal(t, time.Hour+50*time.Second, m.progressAt(now.Add(10*time.Second)).Left, "by the estimate")
	assert.True(t, m.update(Progress{Phase: "load", Left: 10 * time.Minute}, now))
	assert.Equal(t, time.Hour+9*time.Minute, m.progressAt(now.Add(time.Minute)).Left, "by the measured rate, also while nothing is reported")
	assert.True(t, m.update(Progress{Phase: PhaseReplay}, now.Add(time.Hour)))
	assert.False(t, m.update(Progress{Phase: PhaseReplay}, now.Add(time.Hour)))
	assert.Equal(t, 40*time.Minute, m.progressAt(now.Add(80*time.Minute)).Left)
}
