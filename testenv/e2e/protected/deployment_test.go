package protected

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/stage"
)

// deployment is a stage under writes, as one test has it. Its methods end that test when they fail.
type deployment struct {
	*stage.Stage
	t    *testing.T
	load *load
	// The servers by the seats that they had when the test began; nil for an empty seat.
	master, candidate, slave, dump *testenv.Server
}

var sharedStage *stage.Stage

// shared is a healthy chain of four that earlier tests have used. The test ends with recovers, so that the next one can have it.
func shared(t *testing.T) *deployment {
	if sharedStage == nil {
		spare := testenv.ServerSpec{Name: "db5", Zone: "d", Seat: testenv.Spare}
		sharedStage = deploy(t, stage.Options{Chain: testenv.Options{Servers: append(testenv.DefaultServers(), spare)}})
		sharedStage.Chain.At(testenv.Spare).Kill()
	}
	t.Cleanup(func() {
		if t.Failed() {
			assert.NoError(t, discardShared())
		}
	})
	d := begin(t, sharedStage)
	// A chain is healthy a moment before an acker that stood in is dropped.
	d.await("only the candidate acknowledges", func(p api.Product) bool {
		return settled(p) && slices.Equal(p.Ackers, []string{d.candidate.Name})
	})
	return d
}

func discardShared() error {
	s := sharedStage
	if sharedStage = nil; s == nil {
		return nil
	}
	return s.Close()
}

// own is a deployment with so many servers that no other test gets.
func own(t *testing.T, servers int, o stage.Options) *deployment {
	o.Chain.Servers = testenv.DefaultServers()[:servers]
	s := deploy(t, o)
	t.Cleanup(func() { assert.NoError(t, s.Close()) })
	return begin(t, s)
}

func deploy(t *testing.T, o stage.Options) *stage.Stage {
	if testing.Short() {
		t.Skip("needs real MySQL servers")
	}
	o.Binary, o.Webs, o.Chain.Network = program(t), -1, cmp.Or(o.Chain.Network, testenv.Netns)
	if testenv.NetnsWorks() != nil {
		o.Chain.Network = testenv.Proxied
	}
	// One test's failover does not hold up the next one's, and a busy machine causes none.
	o.Policy = append(o.Policy, "holdDown: 1s", "deadAfter: 3s")
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	s, err := stage.New(ctx, o)
	require.NoError(t, err)
	return s
}

func begin(t *testing.T, s *stage.Stage) *deployment {
	d := &deployment{Stage: s, t: t}
	t.Cleanup(d.report)
	p := d.status()
	d.master, d.candidate = d.seated(p, testenv.Master), d.seated(p, testenv.Candidate)
	d.slave, d.dump = d.seated(p, testenv.Slave), d.seated(p, testenv.Dump)
	d.load = startLoad(t, s.Chain)
	d.writesFlow()
	return d
}

// report shows what an operator would look at after a failure.
func (d *deployment) report() {
	if !d.t.Failed() && *logs == "" {
		return
	}
	status, _ := d.try("status", d.Product)
	history, _ := d.try("history", d.Product, "-n", "20")
	if d.t.Failed() {
		d.t.Logf("\n%s%s\n%s", d.Chain.Crashes(), status, history)
	}
	if *logs == "" {
		return
	}
	dir := filepath.Join(*logs, d.t.Name())
	assert.NoError(d.t, os.MkdirAll(dir, 0o755))
	assert.NoError(d.t, os.WriteFile(filepath.Join(dir, "history.log"), []byte(history), 0o644))
	for _, w := range d.Watchers {
		assert.NoError(d.t, os.WriteFile(filepath.Join(dir, w.Name+".log"), []byte(w.Output()), 0o644))
	}
}

func (d *deployment) eventually(what string, try func(context.Context) error) {
	d.t.Helper()
	require.NoError(d.t, testenv.Poll(d.t.Context(), *timeout, try), "waiting until %s", what)
}

// do gives an effect its timeout.
func (d *deployment) do(effect func(context.Context) error) {
	d.t.Helper()
	ctx, cancel := context.WithTimeout(d.t.Context(), max(*timeout, time.Minute))
	defer cancel()
	require.NoError(d.t, effect(ctx))
}

// isolate cuts a server off from the other servers and the watchers, but for those named. Clients still reach it.
func (d *deployment) isolate(s *testenv.Server, but ...string) {
	d.t.Helper()
	var watchers []string
	for _, w := range d.Watchers {
		watchers = append(watchers, w.Name)
	}
	require.NoError(d.t, d.Chain.Isolate(s.Name, watchers, but...))
}

// restartWatchers restarts one after the other, so that they read their files again.
func (d *deployment) restartWatchers() {
	d.t.Helper()
	for _, w := range d.Watchers {
		require.NoError(d.t, w.Stop(*timeout))
		require.NoError(d.t, w.Start())
		d.eventually(w.Name+" is back", func(ctx context.Context) error {
			_, err := w.Client.Inventory(ctx)
			return err
		})
	}
}

// recovers ends all cuts and starts the chain's servers. The chain must then become healthy by itself, with every
// acknowledged write at every server.
func (d *deployment) recovers() {
	d.t.Helper()
	require.NoError(d.t, d.Chain.HealAll())
	for _, s := range d.Chain.Servers {
		if s.Seat == testenv.Spare {
			s.Kill()
		} else if s.Ended() {
			d.do(s.Start)
		}
	}
	d.writesFlow()
	for _, s := range d.status().Servers {
		d.getsAllWrites(d.Chain.Server(s.Name))
	}
	d.await("the chain is healthy", healthy)
}
