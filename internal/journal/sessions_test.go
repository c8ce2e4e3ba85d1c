package journal

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestLoginLinkOpensOnlyOneSession(t *testing.T) {
	l := New()
	do := func(c Command) error { return l.ApplyCommand(1, c) }
	link := Link{Hash: "h1", Until: noon.Add(time.Minute), For: time.Hour,
		Session: Session{Name: "ann", Role: Operator, Products: []string{"shop"}, Way: "link"}}
	require.NoError(t, do(Command{At: noon, SessionChange: &SessionChange{Link: &link}}))
	enter := Command{At: noon.Add(time.Second),
		SessionChange: &SessionChange{Used: "h1", Session: &Session{Hash: "0123456789abcdef", Name: "mallory", Role: Admin}}}
	require.NoError(t, do(enter))
	require.Len(t, l.Sessions, 1)
	assert.Equal(t, Session{Hash: "0123456789abcdef", Name: "ann", Role: Operator, Products: []string{"shop"}, Way: "link",
		Since: enter.At, Until: enter.At.Add(time.Hour)},
		l.Sessions[0], "the link says who it is for")
	require.ErrorIs(t, do(enter), ErrStale)

	require.NoError(t, do(Command{At: noon, SessionChange: &SessionChange{Link: &link}}))
	enter.At = noon.Add(time.Minute)
	require.ErrorIs(t, do(enter), ErrStale)
	assert.Len(t, l.Sessions, 1)

	require.NoError(t, do(Command{At: noon, SessionChange: &SessionChange{End: "0123456789ab"}}))
	assert.Empty(t, l.Sessions)
	assert.ErrorContains(t, do(Command{At: noon, SessionChange: &SessionChange{End: "0123456789ab"}}), "ended already")
}

func TestPanelSessionsExpire(t *testing.T) {
	l := New()
	for i := range 3 {
		require.NoError(t, l.ApplyCommand(1, Command{At: noon,
			SessionChange: &SessionChange{Session: &Session{Hash: string(rune('a' + i)), Until: noon.Add(time.Duration(i+1) * time.Hour)}}}))
	}
	require.NoError(t, l.ApplyCommand(2, Command{At: noon.Add(2 * time.Hour), SessionChange: &SessionChange{End: "c"}}))
	assert.Empty(t, l.Sessions)
}

func TestHigherPanelRoleIncludesLowerOnes(t *testing.T) {
	assert.True(t, Admin.Includes(Viewer))
	assert.True(t, Operator.Includes(Operator))
	assert.False(t, Viewer.Includes(Operator))
	assert.False(t, Role("root").Includes(Viewer))
	assert.False(t, Admin.Includes("root"))
	assert.False(t, Role("").Includes(""))
}
