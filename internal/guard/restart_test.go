package guard

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/mysql/datadir"
)

// restartOrders are the leader of a test.
type restartOrders func(api.RestartReport) api.RestartOrder

func (o restartOrders) ReportRestart(_ context.Context, r api.RestartReport) (api.RestartOrder, error) {
	return o(r), nil
}

// standIn starts a process that is taken for the mysqld of the data directory, and returns the function that ends it.
func standIn(t *testing.T, dataDir string) (end func()) {
	program := filepath.Join(t.TempDir(), "mysqld")
	require.NoError(t, os.Symlink("/bin/sh", program))
	cmd := exec.Command(program, "-c", "echo; read line")
	cmd.Dir = dataDir
	_, err := cmd.StdinPipe()
	require.NoError(t, err)
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	_, err = out.Read(make([]byte, 1))
	require.NoError(t, err)
	end = func() { _, _ = cmd.Process.Kill(), cmd.Wait() }
	t.Cleanup(end)
	return end
}

func TestGuardRestartsMysqldOncePerConfirmedRequest(t *testing.T) {
	if _, err := os.Stat("/proc/self/comm"); err != nil {
		t.Skip("needs Linux")
	}
	for name, c := range map[string]struct {
		confirms, replaced bool
		runs               string
	}{
		"confirmed again and again":         {confirms: true, runs: "run\n"},
		"not confirmed":                     {},
		"mysqld was replaced in the moment": {confirms: true, replaced: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := emptyDataDir(t)
			end, runs := standIn(t, dir), filepath.Join(t.TempDir(), "runs")
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			var last api.RestartReport
			reports := 0
			leader := restartOrders(func(r api.RestartReport) api.RestartOrder {
				if last = r; r.Failed != "" || c.runs == "" {
					if reports++; reports > 3 {
						cancel()
					}
				}
				if r.Confirm != 0 && c.replaced {
					end()
				}
				return api.RestartOrder{Order: 5, Confirmed: c.confirms, Soon: true}
			})
			command := "echo run >>" + runs + "; echo masked; false"
			(&Restarter{Leader: leader, DataDir: dir, Command: command, Logger: hclog.NewNullLogger()}).Run(ctx)
			ran, _ := os.ReadFile(runs)
			assert.Equal(t, c.runs, string(ran))
			if c.runs == "" {
				assert.Zero(t, last.Last)
			} else {
				assert.Equal(t, "exit status 1: masked", last.Failed)
			}
		})
	}
}

func TestGuardRestartsOnlySystemdUnitOfMysqld(t *testing.T) {
	bin := t.TempDir()
	systemctl := "#!/bin/sh\ncase $5 in mysql*) echo 7;; *) echo 1;; esac\n"
	require.NoError(t, os.WriteFile(filepath.Join(bin, "systemctl"), []byte(systemctl), 0o700))
	t.Setenv("PATH", bin)
	for groups, want := range map[string]string{
		"0::/system.slice/mysql.service\n":                            "mysql.service",
		"0::/system.slice/system-mysqld.slice/mysqld@shop.service\n":  "mysqld@shop.service",
		"4:cpu:/\n1:name=systemd:/system.slice/mysql.service\n0::/\n": "mysql.service",
		"0::/system.slice/cron.service\n":                             "",
		"0::/user.slice/user-0.slice/session-3.scope\n":               "",
	} {
		p := procFS(t.TempDir())
		require.NoError(t, os.Mkdir(p.path(7, ""), 0o700))
		require.NoError(t, os.WriteFile(p.path(7, "cgroup"), []byte(groups), 0o600))
		unit, err := p.systemdUnit(t.Context(), 7)
		assert.Equal(t, want, unit, groups)
		assert.Equal(t, want == "", err != nil, "%s: %v", groups, err)
	}
}

func TestGuardTakesBackSettingsWithWhichMysqldDoesNotStart(t *testing.T) {
	if _, err := os.Stat("/proc/self/comm"); err != nil {
		t.Skip("needs Linux")
	}
	for _, before := range []string{"", "good"} {
		dir := emptyDataDir(t)
		standIn(t, dir)
		persisted := filepath.Join(dir, datadir.PersistedFile)
		if before != "" {
			require.NoError(t, os.WriteFile(persisted, []byte(before), 0o600))
		}
		pid, err := proc.findMysqld(dir)
		require.NoError(t, err)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		var last api.RestartReport
		confirmations := 0
		leader := restartOrders(func(r api.RestartReport) api.RestartOrder {
			if last = r; r.Failed != "" {
				cancel()
			}
			if r.Confirm != 0 {
				confirmations++
				require.NoError(t, os.WriteFile(persisted, []byte("a bad value"), 0o600))
			}
			return api.RestartOrder{Order: 5, Confirmed: confirmations > 1, OnTrial: true, Soon: true} // the first answer is lost
		})
		command := fmt.Sprintf("kill -9 %d; while test -e /proc/%[1]d/cwd; do :; done; ! grep -s bad %s", pid, persisted)
		(&Restarter{Leader: leader, DataDir: dir, Command: command, Logger: hclog.NewNullLogger()}).Run(ctx)
		cancel()
		after, _ := os.ReadFile(persisted)
		assert.Equal(t, before, string(after))
		assert.True(t, last.TakenBack)
		assert.Equal(t, errTakenBack.Error(), last.Failed)
	}
}
