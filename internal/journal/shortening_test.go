package journal

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// lasting is something that a person sets until a time. end reads that time back.
type lasting struct {
	command func(l *log, until time.Time) Command
	end     func(l *log) time.Time
}

var lastings = map[string]lasting{
	"pause": {
		func(_ *log, until time.Time) Command {
			return Command{Pause: &SetPause{Product: "shop", Pause: &topology.Pause{Actor: "ann", Until: until}}}
		},
		func(l *log) time.Time { return l.chain().Pause.Until }},
	"brake": {
		func(_ *log, until time.Time) Command { return Command{Brake: &Brake{Mode: BrakeOn, Until: until}} },
		func(l *log) time.Time { return l.Brake.Until }},
	"maintenance": {
		func(l *log, until time.Time) Command {
			return Command{Accept: &promote.Plan{Product: "shop", Kind: promote.Maintain, Epoch: l.chain().Epoch, Commit: 1,
				Steps: []promote.Step{{Goal: promote.Standing, Server: "c", Standing: topology.Maintenance, Until: until}}}}
		},
		func(l *log) time.Time {
			server, _ := l.chain().Server("c")
			return server.Until
		}},
}

// set commits the command, and runs its plan if it has one.
func (what lasting) set(l *log, until time.Time, keepsLonger bool) error {
	c := what.command(l, until)
	c.KeepsLonger = keepsLonger
	if err := l.try(c); err != nil || c.Accept == nil {
		return err
	}
	return l.try(l.done(l.Plans, 0, noteless))
}

func TestSecondOfTwoRacingPeopleShortensNothing(t *testing.T) {
	var never time.Time
	soon := noon.Add(30 * time.Minute)
	late := noon.Add(2 * time.Hour)
	for name, what := range lastings {
		for _, c := range []struct {
			name                string
			first, second, want time.Time
			keepsLonger         bool
		}{
			{"an end in place of none", never, soon, never, true},
			{"an earlier end", late, soon, late, true},
			{"a later end", soon, late, late, true},
			{"no end in place of one", soon, never, never, true},
			{"the same end", soon, soon, soon, true},
			{"no end twice", never, never, never, true},
			{"after the first has run out", noon.Add(-time.Hour), soon, soon, true},
			{"on purpose, or in a journal of 0.8.0", never, soon, soon, false},
		} {
			t.Run(name+"/"+c.name, func(t *testing.T) {
				l := newLog(t)
				require.NoError(t, what.set(l, c.first, true))
				entries := len(l.History)
				err := what.set(l, c.second, c.keepsLonger)
				assert.Equal(t, c.want, what.end(l))
				if c.want.Equal(c.second) {
					assert.NoError(t, err)
					return
				}
				assert.IsType(t, &ShorteningError{}, err)
				assert.Len(t, l.History, entries)
			})
		}
	}
}

func TestBrakeTakesAnotherModeForAnyTime(t *testing.T) {
	l := newLog(t)
	l.do(Command{Brake: &Brake{Mode: BrakeOn}, KeepsLonger: true})
	l.do(Command{Brake: &Brake{Mode: BrakeOff, Until: noon.Add(time.Minute)}, KeepsLonger: true})
	assert.Equal(t, BrakeOff, l.BrakeAt(noon))
}

func TestResumeEndsOnlyThePauseThatItNames(t *testing.T) {
	l := newLog(t)
	anns := &topology.Pause{Actor: "ann", Until: noon.Add(time.Hour)}
	bobs := &topology.Pause{Actor: "bob"}
	l.do(Command{Pause: &SetPause{Product: "shop", Pause: anns}})
	l.do(Command{Pause: &SetPause{Product: "shop", Pause: bobs}})
	require.ErrorIs(t, l.try(Command{Pause: &SetPause{Product: "shop", Ends: anns}}), ErrStale)
	assert.Equal(t, bobs, l.chain().Pause)
	l.do(Command{Pause: &SetPause{Product: "shop", Ends: bobs}})
	assert.Nil(t, l.chain().Pause)
}

func TestLongerAcknowledgementOutlastsARacingOne(t *testing.T) {
	week := Acknowledgement{Kind: "paused", Actor: "ann", Until: noon.Add(168 * time.Hour)}
	hour := Acknowledgement{Kind: "paused", Actor: "bob", Until: noon.Add(time.Hour)}
	after := func(keepsLonger bool, records ...Acknowledgement) []Acknowledgement {
		l := newLog(t)
		for one := range slices.Chunk(records, 1) {
			l.do(Command{Acknowledge: &Acknowledge{Product: "shop", Own: one, Shared: one}, KeepsLonger: keepsLonger})
		}
		assert.Equal(t, l.Acknowledged, l.Products["shop"].Acknowledged)
		return l.Acknowledged
	}
	assert.Equal(t, []Acknowledgement{hour, week}, after(true, week, hour))
	assert.Equal(t, []Acknowledgement{week}, after(true, hour, week))
	assert.Equal(t, []Acknowledgement{hour}, after(false, week, hour), "on purpose, or in a journal of 0.8.0")
}
