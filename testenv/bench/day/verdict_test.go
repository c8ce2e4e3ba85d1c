package day

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

// thousand returns a tally of so many requests, of which some failed at once and some were slow. The others took the usual time.
func thousand(usual time.Duration, failed, slow int) (t tally) {
	for range failed {
		t.note(time.Millisecond, errors.New("too many connections"))
	}
	for range slow {
		t.note(3*time.Second, nil)
	}
	for range 1000 - failed - slow {
		t.note(usual, nil)
	}
	return t
}

func TestTurnsArePooled(t *testing.T) {
	all := thousand(time.Millisecond, 0, 0)
	all.add(thousand(time.Millisecond, 10, 20))
	assert.Equal(t, 1.5, all.badPercent())
	assert.Equal(t, 3000.0, all.milliseconds(99))
	assert.EqualError(t, all.firstFailure, "too many connections")
}

func TestVerdictAllowsOnePointAndAQuarter(t *testing.T) {
	const usual = 8 * time.Millisecond
	for _, c := range []struct {
		name          string
		control, ours tally
		want          string
	}{
		{"both limits are reached", thousand(usual, 0, 0), thousand(10*time.Millisecond, 5, 5), ""},
		{"p99 is higher", thousand(usual, 0, 0), thousand(11*time.Millisecond, 0, 0), "peak: p99 is 1.38 times the control's"},
		{"more are slow", thousand(usual, 0, 20), thousand(usual, 0, 31),
			"peak: 3.1 % of the requests failed or were slow, and 2.0 % of the control's"},
		{"quick refusals are no gain", thousand(usual, 0, 20), thousand(usual, 20, 0), "peak: p99 is 3.33 times the control's"},
		{"nothing was measured", tally{}, tally{}, "peak: a side had no requests"},
	} {
		t.Run(c.name, func(t *testing.T) {
			err := verdict([]*result{{scene: scene{name: "peak"}, sides: [2]tally{control: c.control, ours: c.ours}}})
			if c.want == "" {
				assert.NoError(t, err)
				return
			}
			assert.EqualError(t, err, c.want)
		})
	}
}
