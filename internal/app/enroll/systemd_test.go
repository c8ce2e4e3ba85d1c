package enroll

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestDumpServiceMayWriteToItsStoreDirectoryOnceItIsMounted(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.Mkdir(dir+"/100% full", 0o755))
	store, quoted := "file://"+dir+"/100%25%20full", `"`+dir+`/100%% full"`
	mayWrite := generatedHeader + "[Service]\nReadWritePaths=" + quoted + "\n"
	plan := &Plan{}
	assert.Equal(t, []file{dumpUnit.dropIn("enroll", mayWrite+"[Unit]\nRequiresMountsFor="+quoted+"\n")},
		plan.planStoreDirectory(dumpUnit, store))
	assert.Equal(t, []file{watcherUnit.dropIn("enroll", mayWrite)}, plan.planStoreDirectory(watcherUnit, store), "a watcher starts without it")
	assert.Empty(t, plan.Steps, "a directory that exists keeps its owner")
}

func TestFailedServiceStartStopsThePlanAndShowsTheUnitsLog(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	for program, script := range map[string]string{
		"systemctl":  `[ "$1" != start ] || { echo "Job failed."; exit 1; }`,
		"journalctl": `echo "$2: address already in use"`,
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, program), []byte("#!/bin/sh\n"+script+"\n"), 0o755))
	}
	plan := &Plan{}
	plan.addStartStep(watcherUnit, false)
	plan.addStep("go on", func(context.Context) error { return errors.New("the plan went on") })
	assert.EqualError(t, plan.run(t.Context(), nil), "start failoverd-watcher: Job failed.\nfailoverd-watcher: address already in use")

	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	assert.ErrorIs(t, plan.run(interrupted, nil), context.Canceled)
}

func TestGuardIsToldADataDirectoryThatIsNotTheDefault(t *testing.T) {
	assert.Empty(t, guardDropIns("/var/lib/mysql/"))
	assert.Equal(t, []file{{"/etc/systemd/system/failoverd-guard.service.d/enroll.conf",
		generatedHeader + "[Service]\nExecStart=\nExecStart=failoverd guard --datadir \"/srv/my data\"\n", public}},
		guardDropIns("/srv/my data/"))
}
