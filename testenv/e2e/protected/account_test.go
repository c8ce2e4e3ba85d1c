package protected

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

// The sessions that the accounts have stay, so nothing fails before a failover needs a new one.
func TestStalePasswordIsReportedBeforeAFailoverNeedsIt(t *testing.T) {
	accounts := map[string]testenv.Account{"control": testenv.Accounts.Control, "replication": testenv.Accounts.Replication}
	for name, account := range accounts {
		t.Run(name, func(t *testing.T) {
			if account != testenv.Accounts.Control {
				testenv.Long(t)
			}
			d := shared(t)

			d.SQL(d.Master, setPassword(account, "another"))

			d.Await("a failover is said to be impossible", func(p api.Product) bool { return !p.Protected && !e2e.ServersReady(p) })
			d.StatusPrints(name + " account")
			d.SQL(d.Master, setPassword(account, account.Password))
			d.Recovers()
		})
	}
}

func TestMySQLPasswordsCanBeChangedUnderWrites(t *testing.T) {
	testenv.Long(t)
	d := own(t, 3, stage.Options{})
	accounts := map[string]testenv.Account{
		"probe": testenv.Accounts.Probe, "control": testenv.Accounts.Control, "replication": testenv.Accounts.Replication,
	}
	for name, account := range accounts {
		d.SQL(d.Master, setPassword(account, "new-"+name)+" RETAIN CURRENT PASSWORD")
		require.NoError(t, os.WriteFile(filepath.Join(d.Dir, name+".secret"), []byte("new-"+name), 0o600))
	}
	d.Recovers()
	d.RestartWatchers()
	for _, account := range accounts {
		d.SQL(d.Master, "ALTER USER "+account.User+" DISCARD OLD PASSWORD")
	}
	d.Recovers()

	for _, source := range []*testenv.Server{d.Candidate, d.Master} {
		d.Do(func(ctx context.Context) error { return source.KillSessions(ctx, testenv.Accounts.Replication.User) })
	}

	d.Recovers()
	for _, s := range []*testenv.Server{d.Candidate, d.Slave} {
		d.AwaitValue(s, "SELECT User_password FROM mysql.slave_master_info", "new-replication")
	}
}

func setPassword(account testenv.Account, password string) string {
	return fmt.Sprintf("ALTER USER %s IDENTIFIED BY '%s'", account.User, password)
}
