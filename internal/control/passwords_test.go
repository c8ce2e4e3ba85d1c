package control_test

import (
	"context"
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/test/apitest"
	"github.com/failoverd/failoverd/internal/topology"
)

// unchanging are servers that keep the passwords of the files.
type unchanging struct {
	control.Accounts
	outdated []string
}

func (u unchanging) UnawareWatchers() (outdated, unheard []string) { return u.outdated, nil }

func (unchanging) Count(context.Context, topology.Server, string) (int, error) { return 1, nil }

func (unchanging) LogsIn(_ context.Context, _ topology.Server, as api.Account) (bool, error) {
	return as.Password == "secret-mysql", nil
}

func (unchanging) Change(context.Context, topology.Server, api.Account, string) error {
	return promote.ErrUnreachable
}

func withAccounts(t *testing.T, accounts control.Accounts) enrolling {
	e := newEnrolling(t)
	e.service = control.New(e.Backend, control.Config{Clock: control.WallClock(e.Now), Cluster: e.Backend, Doctor: e.Backend,
		Installation: e.issuer, Accounts: accounts})
	return e
}

func TestHostOfNewProductGetsOnlyThatProductsPasswords(t *testing.T) {
	e := withAccounts(t, unchanging{})
	dump := e.mustEnroll(e.request("d", "wiki", journal.DumpHost))
	first := e.mustEnroll(e.request("a", "wiki", journal.WatcherHost, journal.DatabaseHost))
	second := e.mustEnroll(e.request("b", "wiki", journal.DatabaseHost))
	other := e.mustEnroll(e.request("c", "blog", journal.DatabaseHost))

	own := e.State().Passwords["wiki"].Sets[0]
	assert.Equal(t, own[journal.DumpAccount], dump.Dump.Password)
	assert.Equal(t, own[journal.DumpAccount], first.ForProduct().Dump.Password)
	assert.Equal(t, "secret-mysql", first.Control.Password, "for the watcher's files")
	assert.Equal(t, own[journal.ControlAccount], second.Control.Password)
	for password, grants := range map[string][]api.Grant{"secret-mysql": {dump, second, other}, own[journal.DumpAccount]: {second, other},
		own[journal.ControlAccount]: {other}} {
		text, err := json.Marshal(grants)
		require.NoError(t, err)
		assert.NotContains(t, string(text), password)
	}
}

func TestPerProductPasswordsAreNotCreatedWhileAWatcherIsOutdated(t *testing.T) {
	e := withAccounts(t, unchanging{outdated: []string{"w2"}})
	assert.Equal(t, "secret-mysql", e.mustEnroll(e.request("a", "wiki", journal.DatabaseHost)).Control.Password)
	_, err := e.service.RotatePasswords(t.Context(), ada, "shop", api.Rotation{})
	assert.Contains(t, control.AsError(err).Help, "upgrade w2")
	assert.Empty(t, e.State().Passwords)
}

func TestPasswordRotationResumesUnlessCertificateWasRevoked(t *testing.T) {
	e := withAccounts(t, unchanging{})
	step := func(sofar api.Rotation) api.Rotation {
		now, err := e.service.RotatePasswords(t.Context(), ada, "shop", sofar)
		require.NoError(t, err)
		require.NotEmpty(t, now.Waiting)
		return now
	}
	begun := step(api.Rotation{})
	assert.Equal(t, begun.ID, step(api.Rotation{}).ID)

	e.Must(journal.Command{Revoke: &journal.Revocation{Keys: []string{"the key of a removed host"}}})
	begun.Cleared = []string{"db1"}
	anew := step(begun)

	assert.Greater(t, anew.ID, begun.ID)
	assert.Empty(t, anew.Cleared)
	assert.Len(t, e.State().Passwords["shop"].Sets, 3)
}

// changed are servers that have taken the new passwords.
type changed struct{ unchanging }

func (changed) LogsIn(_ context.Context, _ topology.Server, as api.Account) (bool, error) {
	return as.Password != "secret-mysql", nil
}

func TestPasswordRotationDoesNotAdviseRemovingReplacedHost(t *testing.T) {
	e := newUpgraded(t)
	service := control.New(e.Backend, control.Config{Clock: control.WallClock(e.Now), Cluster: e.Backend, Installation: e.issuer,
		Accounts: changed{}})
	each := func(password string) journal.PasswordSet {
		set := journal.PasswordSet{}
		for _, account := range journal.Accounts {
			set[account] = password
		}
		return set
	}
	e.Must(journal.Command{Passwords: &journal.PasswordChange{Product: "shop", New: each("first")}})
	waitsFor := func() string {
		e.Must(journal.Command{Passwords: &journal.PasswordChange{Product: "shop", After: e.State().Passwords["shop"].ID, New: each("next")}})
		now, err := service.RotatePasswords(t.Context(), ada, "shop",
			api.Rotation{ID: e.State().Passwords["shop"].ID, Cleared: []string{"db1", "db2", "db4"}})
		require.NoError(t, err)
		return now.Waiting
	}
	e.Settles = false
	e.See("shop", apitest.LostViews("shop", "db3")...)
	assert.Contains(t, waitsFor(), "failoverd host remove db3")

	done, err := e.remove(ada, api.RemoveHostRequest{Name: "db3", Replace: true})
	require.NoError(t, err)
	assert.Equal(t, `db3 waits for its replacement: run "failoverd enroll" on the new host, with the token of `+
		`"failoverd token create --replace db3"`, waitsFor())

	token, err := api.ParseToken(done.Token.Token)
	require.NoError(t, err)
	e.mustEnroll(e.withNewKeys(api.EnrollRequest{Secret: token.Secret, Product: "shop", Roles: token.Roles,
		Name: "db3", Address: "10.0.0.33"}))
	assert.Equal(t, `the new db3 at 10.0.0.33 is not in rotation yet: let "failoverd enroll" finish there, or run it again`, waitsFor())
}
