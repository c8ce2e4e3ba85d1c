package servers

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/ledger"
	"github.com/failoverd/failoverd/testenv/stage"
)

var accountsOfTheFiles = map[journal.Account]testenv.Account{journal.ProbeAccount: testenv.Accounts.Probe,
	journal.ControlAccount: testenv.Accounts.Control, journal.ReplicationAccount: testenv.Accounts.Replication,
	journal.DumpAccount: stage.DumpAccount}

func loginAt(server *testenv.Server, account journal.Account, set journal.PasswordSet) conn.Login {
	return conn.Login{Addr: server.Addr(), Timeout: e2e.Timeout,
		Account: conn.Account{User: accountsOfTheFiles[account].User, Password: set[account]}}
}

// assertLogins tries each password of the set at each server.
func assertLogins(t *testing.T, want bool, set journal.PasswordSet, servers []*testenv.Server) {
	t.Helper()
	for _, server := range servers {
		for account := range set {
			session := conn.Open(t.Context(), loginAt(server, account, set), conn.ForReading)
			session.Close()
			assert.Equal(t, want, session.Err == nil, "%s at %s: %v", account, server.Name, session.Err)
			assert.Equal(t, !want, conn.Denied(session.Err), "%s at %s: %v", account, server.Name, session.Err)
		}
	}
}

func rotate(t *testing.T, s *stage.Stage, product string) journal.PasswordSet {
	t.Helper()
	e2e.Succeed(t, s, "passwords", "rotate", product, "--yes", "--wait", e2e.Timeout.String())
	return e2e.Must(s.Client.Passwords(t.Context(), product)).Own
}

func TestPasswordsAreRotatedUnderWrites(t *testing.T) {
	testenv.Long(t)
	t.Setenv("STATE_DIRECTORY", t.TempDir())
	// The rate lets a write meet each step of a rotation. The passwords cannot be given back.
	s := e2e.NewStage(t, stage.Options{Issuer: true, Rewind: true, Rate: 100})
	ctx, shop := t.Context(), s.Chain.Servers
	e2e.StartDump(t, s)
	files := journal.PasswordSet{}
	for account, a := range accountsOfTheFiles {
		files[account] = a.Password
	}
	var first journal.PasswordSet

	require.True(t, t.Run("what had the former passwords is cut off, and no write fails", func(t *testing.T) {
		var sessions []*conn.Session
		for _, server := range shop {
			for account := range files {
				session := conn.Open(ctx, loginAt(server, account, files), conn.ForAnything)
				defer session.Close()
				require.NoError(t, session.Err)
				sessions = append(sessions, session)
			}
		}
		link := replicateFrom(t, loginAt(shop[0], journal.ReplicationAccount, files), e2e.Executed(t, shop[0]))
		began := time.Now()

		first = rotate(t, s, "shop")

		assertLogins(t, true, first, shop)
		assertLogins(t, false, files, shop)
		for _, session := range sessions {
			_, err := session.Grants(ctx)
			assert.True(t, conn.NoAnswer(err), "%s at %s: %v", session.Login.Account, session.Login.Addr, err)
		}
		assert.NotErrorIs(t, <-link, context.DeadlineExceeded, "the link of a server outside the inventory")
		e2e.AwaitHealthy(t, s)
		e2e.AwaitBinlogShipped(t, s, time.Now())
		code, out, errs := e2e.Command(t, s, "backup", "now", "shop")
		assert.Equal(t, e2e.ExitDone, code, out+errs)
		writes := e2e.Ledgers(t, s)[0]
		assert.Empty(t, writes.Errors()) // the last ones may be under way
		t.Logf("%d writes, the longest pause was %s", len(writes), writes.Outage(began))
		for _, e := range e2e.Must(s.Client.History(ctx, "shop", 200)) {
			assert.Contains(t, []journal.Result{"", journal.ResultDone}, e.Result, "%+v", e)
		}
	}))

	t.Run("a product in mode observe gets its own, which no other product learns", func(t *testing.T) {
		wiki := e2e.Must(testenv.NewChain(ctx, testenv.Options{Product: "wiki", Servers: testenv.DefaultServers()[:2]}))
		defer wiki.Close()
		inventory := "products:\n  wiki:\n    servers:\n"
		for _, server := range wiki.Servers {
			inventory += fmt.Sprintf("      - {name: %s, host: %s, port: %d, seat: %s}\n", server.Name, server.Host, server.Port, server.Seat)
		}
		e2e.Must(s.Client.Apply(ctx, api.InventoryRequest{Inventory: inventory}))
		assertLogins(t, false, first, wiki.Servers)

		second := rotate(t, s, "wiki")

		assertLogins(t, false, second, shop)
		assertLogins(t, false, files, wiki.Servers)
		var stored string
		require.NoError(t, wiki.Servers[1].DB().QueryRowContext(ctx, "SELECT User_password FROM mysql.slave_master_info").Scan(&stored))
		assert.Equal(t, second[journal.ReplicationAccount], stored)
		for _, role := range []string{pki.RoleDump, pki.RoleGuard, pki.RoleFollower, pki.RoleViewer, pki.RoleOperator} {
			client := clientOf(t, s, pki.Request{Role: role, Name: "db2", Products: []string{"shop"}})
			_, err := client.Passwords(ctx, "wiki")
			assert.Error(t, err, role)
			_, err = client.Passwords(ctx, "shop")
			assert.Equal(t, role == pki.RoleOperator, err == nil, role)
			_, err = client.ReportBackups(ctx, "wiki", wire.Report{Instance: "x", Server: "db2", Password: new(wire.PasswordID(0))})
			assert.Error(t, err, role)
		}
		unbound := clientOf(t, s, pki.Request{Role: pki.RoleDump, Name: "db2"})
		assert.Nil(t, e2e.Must(unbound.ReportBackups(ctx, "wiki", wire.Report{Instance: "x", Server: "db2",
			Password: new(wire.PasswordID(0))})).Password)
	})

	t.Run("a rotation outlasts a failover and a new leader, and waits for a server that is away", func(t *testing.T) {
		master, slave := s.Chain.At(testenv.Master), s.Chain.At(testenv.Slave)
		slave.Kill()
		var sofar api.Rotation
		require.NoError(t, testenv.Poll(ctx, e2e.Timeout, func(ctx context.Context) (err error) {
			if sofar, err = s.Client.RotatePasswords(ctx, "shop", sofar); err == nil && !slices.Contains(sofar.Cleared, master.Name) {
				return fmt.Errorf("%+v", sofar)
			}
			return err
		}))
		second := e2e.Must(s.Client.Passwords(ctx, "shop")).Own

		master.Kill()
		e2e.AwaitEpoch(t, s, 2)
		e2e.AwaitWrites(t, s, 2)
		s.Leader(ctx).Kill()
		code, out, errs := e2e.Command(t, s, "passwords", "rotate", "shop", "--yes", "--wait", "2s")
		assert.Equal(t, e2e.ExitUnknown, code, out+errs)
		t.Log(out + errs)
		e2e.StartStopped(t, s)

		assert.True(t, assert.ObjectsAreEqual(second, rotate(t, s, "shop")), "it was resumed, and not begun anew")
		assertLogins(t, true, second, shop)
		assertLogins(t, false, first, shop)
		e2e.AwaitHealthy(t, s)
		e2e.AwaitBinlogShipped(t, s, time.Now())
		ledgers := e2e.Ledgers(t, s)
		assert.Empty(t, e2e.Must(ledger.JudgeServer(ctx, e2e.ServerIn(t, s, topology.Master), ledgers...)).Lost)

		_, said, _ := e2e.Command(t, s, "history", "-o", "json")
		for _, w := range s.Watchers {
			said += w.Output()
		}
		for _, account := range journal.Accounts {
			assert.NotContains(t, said+s.Dump.Output(), first[account])
			assert.NotContains(t, said+s.Dump.Output(), second[account])
		}
	})
}

// replicateFrom reads the binary log as a replica does. It returns once it receives, and the channel tells why it has ended.
func replicateFrom(t *testing.T, login conn.Login, has gtidset.Set) <-chan error {
	ctx, cancel := context.WithTimeout(t.Context(), e2e.Timeout)
	ended, receives := make(chan error, 1), make(chan struct{}, 1)
	goOn := func() (bool, error) {
		select {
		case receives <- struct{}{}:
		default:
		}
		return true, nil
	}
	done := make(chan struct{})
	t.Cleanup(func() { cancel(); <-done })
	go func() {
		defer close(done)
		ended <- mysql.Config{Addr: login.Addr, Account: login.Account}.ReadBinlog(ctx, has,
			func([]byte) (bool, error) { return goOn() }, goOn)
	}()
	select {
	case <-receives:
	case err := <-ended:
		t.Fatal(err)
	}
	return ended
}

func clientOf(t *testing.T, s *stage.Stage, request pki.Request) *api.Client {
	ca, dir := filepath.Join(s.Dir, "ca.pem"), t.TempDir()
	cert, key := filepath.Join(dir, "cert"), filepath.Join(dir, "key")
	require.NoError(t, pki.Issue(ca, filepath.Join(s.Dir, "ca.key"), cert, key, request))
	_, secure, err := pki.LoadTLS(ca, cert, key)
	require.NoError(t, err)
	return e2e.Must(api.NewClient([]string{s.Watchers[0].API}, secure))
}
