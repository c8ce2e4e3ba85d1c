package server

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	backup "github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/follow/wire"
	"github.com/failoverd/failoverd/internal/journal"
)

func TestLongTextIsTruncatedInReportsAndRefusedInUserInput(t *testing.T) {
	long := "a\n\x1b" + strings.Repeat("x", 5000)
	follower := wire.Report{Machine: long, Targets: []string{long}, Reload: &wire.Reload{Error: long}}
	dump := backup.Report{Failing: long, Stores: []backup.StoreReport{{Error: long}}}
	guard, session := api.GuardRequest{Failed: long}, api.SessionRequest{Session: journal.Session{Name: long}}
	for _, request := range []any{&follower, &dump, &guard, &session} {
		require.NoError(t, limitTexts(request))
	}
	for _, text := range []string{follower.Targets[0], follower.Reload.Error, dump.Failing, dump.Stores[0].Error, guard.Failed} {
		assert.Equal(t, `a \x1b`+strings.Repeat("x", 993)+"…", text)
	}
	assert.Len(t, follower.Machine, 255)
	assert.Len(t, session.Session.Name, 255)

	assert.ErrorContains(t, limitTexts(&api.JoinRequest{ID: "w\n4"}), `id: "w\n4" has a line break`)
	assert.ErrorContains(t, limitTexts(&api.SwitchoverRequest{Reason: long}), "reason: it has 5003 characters")
}
