package hosts_test

import (
	"context"
	"encoding/json"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control"
	"github.com/failoverd/failoverd/internal/control/hosts"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/test/apitest"
	"github.com/failoverd/failoverd/internal/topology"
)

// unchanging are servers that keep the passwords of the files.
type unchanging struct{ hosts.Accounts }

func (unchanging) Count(context.Context, topology.Server, string) (int, error) { return 1, nil }

func (unchanging) LogsIn(_ context.Context, _ topology.Server, as api.Account) (bool, error) {
	return as.Password == "secret-mysql", nil
}

func (unchanging) Change(context.Context, topology.Server, api.Account, string) error {
	return topology.ErrUnreachable
}

func withAccounts(t *testing.T, accounts hosts.Accounts) enrolling {
	e := newEnrolling(t)
	e.service = control.New(e.Backend, control.Config{Clock: requests.WallClock(e.Now), Cluster: e.Backend, Doctor: e.Backend,
		Hosts: hosts.Config{Installation: e.issuer, Accounts: accounts}})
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

func TestPasswordRotationResumesUnlessCertificateWasRevoked(t *testing.T) {
	e := withAccounts(t, unchanging{})
	step := func(sofar api.Rotation) api.Rotation {
		now, err := e.service.Hosts.RotatePasswords(t.Context(), ada, "shop", sofar)
		if err == nil && now.ID != sofar.ID {
			now, err = e.service.Hosts.RotatePasswords(t.Context(), ada, "shop", now)
		}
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
	service := control.New(e.Backend, control.Config{Clock: requests.WallClock(e.Now), Cluster: e.Backend,
		Hosts: hosts.Config{Installation: e.issuer,
			Accounts: changed{}}})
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
		now, err := service.Hosts.RotatePasswords(t.Context(), ada, "shop",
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

// scripted are servers whose accounts a test describes.
type scripted struct {
	unchanging
	count  int
	logsIn func(server, password string) bool
}

func (s scripted) Count(context.Context, topology.Server, string) (int, error) { return s.count, nil }

func (s scripted) LogsIn(_ context.Context, server topology.Server, as api.Account) (bool, error) {
	return s.logsIn(server.Name, as.Password), nil
}

func TestPasswordRotationRefusesAccountsThatItCannotChange(t *testing.T) {
	for _, c := range []struct {
		says, help string
		count      int
		logsIn     bool
		stored     bool
	}{
		{says: "db1 has 2 accounts named probe", help: "DROP USER", count: 2, logsIn: true},
		{says: "probe cannot log in at db1 with any password", help: "ALTER USER probe IDENTIFIED BY", count: 1},
		{says: "db1 also accepts a former password of probe", help: "ALTER USER probe DISCARD OLD", count: 1, logsIn: true, stored: true},
	} {
		e := withAccounts(t, scripted{count: c.count, logsIn: func(string, string) bool { return c.logsIn }})
		now, err := e.service.Hosts.RotatePasswords(t.Context(), ada, "shop", api.Rotation{})
		if c.stored {
			require.NoError(t, err, "the first reply says that the rotation is open")
			now, err = e.service.Hosts.RotatePasswords(t.Context(), ada, "shop", now)
		}
		require.ErrorContains(t, err, c.says)
		assert.Equal(t, api.Refused, requests.AsError(err).Code)
		assert.Contains(t, requests.AsError(err).Help, c.help)
		assert.Equal(t, c.stored, len(e.State().Passwords) > 0, c.says)
		assert.Empty(t, now.Cleared)
	}
}

func TestPasswordRotationSaysWhyReplicaLacksNewPassword(t *testing.T) {
	for why, change := range map[string]func(*topology.Server, *topology.Link){
		"":                          func(*topology.Server, *topology.Link) {},
		": it does not replicate":   func(_ *topology.Server, l *topology.Link) { l.SQL = topology.Off },
		": it is delayed by 1h0m0s": func(s *topology.Server, _ *topology.Link) { *s = s.WithDelay(topology.Duration(time.Hour)) },
		": the link of db3 is connecting (error 2003)": func(_ *topology.Server, l *topology.Link) {
			l.IO, l.IOError = topology.Connecting, "error 2003"
		},
	} {
		e := withAccounts(t, scripted{count: 1, logsIn: func(server, _ string) bool { return server != "db3" }})
		chain, views := apitest.Shop("shop"), apitest.HealthyViews("shop")
		for _, v := range views {
			change(&chain.Servers[2], v.Sightings["db3"].Facts.Link)
		}
		e.Must(journal.Command{Inventory: &journal.SetInventory{Chains: []topology.Chain{chain}}})
		e.See("shop", views...)
		begun, _ := e.service.Hosts.RotatePasswords(t.Context(), ada, "shop", api.Rotation{})
		now, err := e.service.Hosts.RotatePasswords(t.Context(), ada, "shop", api.Rotation{ID: begun.ID, Cleared: []string{"db1", "db2", "db4"}})
		require.NoError(t, err)
		assert.Equal(t, "db3 does not have the new password of probe yet"+why, now.Waiting)
	}
}
