package stall

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestIdleOrProgressingLoopIsNotStalled(t *testing.T) {
	d := New()
	after := func(ran time.Duration) (what string, age time.Duration) {
		d.Advance(ran)
		return d.Stalled()
	}
	a, b := d.Loop("a", time.Minute), d.Loop("b", time.Hour)
	what, _ := after(2 * time.Hour)
	assert.Empty(t, what, "they have not begun")
	a.Beat()
	b.Beat()
	after(time.Minute)
	what, _ = after(time.Second)
	assert.Equal(t, "a", what)
	a.Beat()
	what, _ = after(time.Minute)
	assert.Empty(t, what)
	a.Idle()
	what, _ = after(30 * time.Minute)
	assert.Empty(t, what)
	what, age := after(30 * time.Minute)
	assert.Equal(t, "b", what)
	assert.Greater(t, age, time.Hour)
	b.End()
	what, _ = after(time.Hour)
	assert.Empty(t, what)
}

func TestDetectorListsOperationsUntilTheyEnd(t *testing.T) {
	d := New()
	write := d.Start("write")
	d.Advance(time.Second)
	read := d.Start("read")
	d.Advance(time.Second)
	assert.Equal(t, []Operation{{What: "write", Age: 2 * time.Second}, {What: "read", Age: time.Second}}, d.Running())
	write()
	assert.Equal(t, []Operation{{What: "read", Age: time.Second}}, d.Running())
	read()
	assert.Empty(t, d.Running())
}

func TestClockIgnoresTimeWhileProcessIsSuspended(t *testing.T) {
	now := time.Unix(0, 0)
	c := NewClock(time.Second, now)
	for _, tick := range []struct{ after, ran time.Duration }{{time.Second, time.Second}, {1900 * time.Millisecond, 1900 * time.Millisecond},
		{time.Hour, 2 * time.Second}, {100 * time.Millisecond, 100 * time.Millisecond}} {
		now = now.Add(tick.after)
		assert.Equal(t, tick.ran, c.Tick(now))
	}
}
