package soak

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
)

// usualBreaches are tried by "make test-all". "make test-long" tries all.
var usualBreaches = []string{"binlog-error-action", "sync-relay-log"}

// bearsOnSafety leaves out the requirements that only a certain series of MySQL breaks.
func bearsOnSafety(row topology.Requirement) bool {
	return row.Bars|row.Weakens != 0 && row.Name != topology.ReqOlderSeries && row.Name != topology.ReqForeignKeys
}

func breachesOf(row topology.Requirement) []breach {
	return slices.DeleteFunc(slices.Clone(breaches), func(b breach) bool { return !strings.HasPrefix(b.name+"/", row.Name+"/") })
}

func TestSoakHasAFaultThatViolatesEachSafetyRequirement(t *testing.T) {
	known := 0
	for _, row := range topology.Requirements {
		ways := breachesOf(row)
		known += len(ways)
		assert.False(t, bearsOnSafety(row) && len(ways) == 0, "%s needs a row in breaches", row.Name)
	}
	assert.Equal(t, len(breaches), known, "a breach is named after no requirement")
}

// For each row: break it at the candidate, see that status says so, kill the master. No write is lost, promised or not, and
// after the mending the chain is healthy and its servers are equal.
func TestFailoverLosesNoWriteWhenARequirementIsViolated(t *testing.T) {
	if testing.Short() {
		t.Skip("needs real MySQL servers")
	}
	ctx, program := t.Context(), e2e.Program(t)
	var d *deployment
	var err error
	defer func() { assert.NoError(t, d.close()) }()
	for _, row := range topology.Requirements {
		for _, b := range breachesOf(row) {
			if !bearsOnSafety(row) || !testenv.IsLong() && !slices.Contains(usualBreaches, b.name) {
				continue
			}
			if d == nil {
				sh := Options{On: Stage, Binary: program, Seed: 1}.shape()
				sh.backups, sh.site = false, "key-twice" // the breach must be the only fault
				d, err = deploy(ctx, sh, nil)
				require.NoError(t, err)
			}
			seat := candidate
			if row.Bars == 0 && row.Weakens == topology.AsMaster { // only a master can fail it
				seat = master
			}
			r := d.newRound(1, Script{{Operation: b.name, Seat: seat}, {Operation: "kill", Seat: master}})
			if t.Run(b.name, func(t *testing.T) { breakAndKill(t, r, row) }) {
				continue
			}
			dir := filepath.Join(os.TempDir(), "failoverd-soak", row.Name+r.began.Format("-150405"))
			t.Log("logs:", dir)
			d, err = nil, errors.Join(r.keep(ctx, dir), d.close())
			require.NoError(t, err)
		}
	}
}

func breakAndKill(t *testing.T, r *round, row topology.Requirement) {
	ctx := t.Context()
	require.True(t, r.begin(ctx), r.Findings)
	broken, before := r.inSeat(r.Script[0].Seat), len(r.said())
	r.do(ctx, r.Script[0])
	require.Empty(t, r.Skipped)
	assert.NoError(t, testenv.Poll(ctx, time.Minute, func(context.Context) error {
		if slices.ContainsFunc(r.said()[before:], func(c claim) bool { return slices.Contains(c.unmet, unmet{broken.Name, row.Name}) }) {
			return nil
		}
		return errors.New(describe(r.product()))
	}), "status does not say that %s fails %s", broken.Name, row.Name)
	r.do(ctx, r.Script[1])
	r.finish(ctx)
	assert.Empty(t, r.Findings)
	assert.Zero(t, r.Lost)
	assert.NotZero(t, r.Acked)
	t.Logf("%d writes, %d promotions", r.Acked, r.Promotions)
}
