package restore

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/inherited"
	"github.com/failoverd/failoverd/testenv/stage"
)

// unmakableKey is a half converted key that works. Full-text indexes keep a restore from converting either column to add it.
var unmakableKey = []string{"CREATE DATABASE a",
	"CREATE TABLE a.lands (code CHAR(2) PRIMARY KEY, name TEXT, FULLTEXT (code, name)) CHARSET latin1",
	"CREATE TABLE a.towns (id INT PRIMARY KEY, land CHAR(2), name TEXT, FULLTEXT (land, name), " +
		"CONSTRAINT in_land FOREIGN KEY (land) REFERENCES a.lands (code) ON DELETE CASCADE) CHARSET latin1",
	"SET foreign_key_checks = OFF", "ALTER TABLE a.lands CONVERT TO CHARACTER SET utf8mb4", "SET foreign_key_checks = ON"}

func TestServerThatIsRestoredWithoutAKeyIsDoubted(t *testing.T) {
	testenv.Long(t)
	for _, how := range []string{"automatically", "by hand"} {
		t.Run(how, func(t *testing.T) {
			password := filepath.Join(t.TempDir(), "pw")
			require.NoError(t, os.WriteFile(password, []byte("fill-secret"), 0o600))
			s, ctx := e2e.NewStageAt(t, e2e.Site(t, inherited.Bed{Quiet: true}), stage.Options{}), t.Context()
			slave := e2e.ServerIn(t, s, topology.Slave)
			master := e2e.ServerIn(t, s, topology.Master)
			session := e2e.Must(master.DB().Conn(ctx))
			require.NoError(t, conn.Exec(ctx, session, unmakableKey...))
			require.NoError(t, session.Close())
			require.NoError(t, e2e.ServerIn(t, s, topology.Dump).AwaitApplied(ctx, e2e.Executed(t, master).String()))
			e2e.StartDump(t, s, "every: 24h", fmt.Sprintf("restore: {user: filler, password: {file: %q}}", password))
			if how == "by hand" {
				e2e.Succeed(t, s, "server", "maintenance", s.Product, slave.Name, "--reason", "new disk", "--yes")
				awaitHealthyBut(t, s, slave.Name)
			}
			e2e.AwaitBinlogShipped(t, s, time.Now())
			for _, server := range s.Chain.Servers {
				server.Kill()
			}
			onANewDisk(t, slave)
			if how == "by hand" {
				code, out, errs := e2e.Command(t, s, "server", "rebuild", s.Product, slave.Name, "--yes", "--snapshot", "newest", "--config",
					s.Dump.Config,
					"--user", "filler", "--password-file", password)
				assert.Equal(t, e2e.ExitFailed, code, out+errs)
				assert.Contains(t, out+errs, slave.Name+" is doubted")
			}
			var restored api.Server
			await := func(what string, such func() bool) {
				require.NoError(t, s.Await(ctx, what, func(p api.Product) bool {
					restored = p.Servers[slices.IndexFunc(p.Servers, func(server api.Server) bool { return server.Name == slave.Name })]
					return such()
				}))
			}
			await("the doubt", func() bool { return restored.Doubt != nil })
			assert.Contains(t, restored.Doubt.Why, "foreign key in_land")

			for _, server := range s.Chain.Servers {
				if server != slave {
					require.NoError(t, server.Start(ctx))
				}
			}
			await("its return", func() bool { return restored.Standing == topology.In })
			assert.NotNil(t, restored.Doubt, "replicating does not end the doubt")
		})
	}
}
