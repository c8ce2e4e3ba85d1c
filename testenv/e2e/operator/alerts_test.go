package operator

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/notify"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

// inbox is a receiver of messages on this machine.
type inbox struct {
	mu     sync.Mutex
	got    []notify.Notice
	closed bool // it takes nothing
}

func (i *inbox) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	i.mu.Lock()
	defer i.mu.Unlock()
	var n notify.Notice
	if err := json.NewDecoder(r.Body).Decode(&n); err != nil || i.closed {
		http.Error(w, "not now", http.StatusServiceUnavailable)
		return
	}
	i.got = append(i.got, n)
	fmt.Fprint(w, "thank you")
}

func (i *inbox) close(closed bool) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.closed = closed
}

// told is what it got so far, in short.
func (i *inbox) told() []string {
	i.mu.Lock()
	defer i.mu.Unlock()
	out := []string{}
	for _, n := range i.got {
		out = append(out, n.Action+" "+n.Subject)
	}
	return out
}

// TestFailoverSendsNotificationsAndRunsHooks: one message when the master is killed and one when another took over, also when the
// leader dies in between; and the hooks run.
func TestFailoverSendsNotificationsAndRunsHooks(t *testing.T) {
	e2e.SkipIfShort(t)
	box, dir := &inbox{}, t.TempDir()
	receiver := httptest.NewServer(box)
	defer receiver.Close()
	said, busy := filepath.Join(dir, "said"), filepath.Join(dir, "busy")
	for name, content := range map[string]string{
		"url": receiver.URL + "/services/hunter2hunter2",
		"hook": "#!/bin/sh\necho $FAILOVERD_MOMENT $FAILOVERD_KIND $FAILOVERD_EPOCH $FAILOVERD_OLD_MASTER $FAILOVERD_NEW_MASTER >> " +
			said + "\n",
		"ready": "#!/bin/sh\n[ ! -e " + busy + " ] || { echo nightly jobs run; exit 1; }\n",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o700))
	}
	lines := strings.ReplaceAll(`notify: [{name: people, url: {file: DIR/url}, news: [failover, skipped, switchover]}]
hooks:
  - {name: first, moment: before, command: [DIR/hook]}
  - {name: then, moment: after, command: [DIR/hook]}
  - {name: ready, moment: before, command: [DIR/ready], required: true}
`, "DIR", dir)
	s := borrowThree(t, stage.Options{Webs: -1, Watcher: lines})
	old := s.Chain.At(testenv.Master)
	next := s.Chain.At(testenv.Candidate)
	epoch := e2e.Must(s.Status(t.Context())).Epoch
	named := strings.NewReplacer("OLD", old.Name, "NEXT", next.Name).Replace
	awaitTold := func(n int) {
		t.Helper()
		require.Eventually(t, func() bool { return len(box.told()) >= n }, e2e.Timeout, 20*time.Millisecond)
	}

	code, out, errs := e2e.Command(t, s, "notify", "test")
	require.Zero(t, code, errs)
	assert.Contains(t, out, "200 OK: thank you")
	require.Len(t, box.told(), 1)

	require.NoError(t, os.WriteFile(busy, nil, 0o600))
	code, out, errs = e2e.Command(t, s, "switchover", "shop", "--yes", "--reason", "kernel")
	assert.Equal(t, e2e.ExitRefused, code)
	assert.Contains(t, out+errs, "the hook ready says no: exit status 1: nightly jobs run")
	assert.Equal(t, epoch, e2e.Must(s.Status(t.Context())).Epoch)
	awaitTold(3)
	assert.Equal(t, []string{named("trigger shop: switchover from OLD to NEXT began"),
		named("resolve shop: the switchover was not done, OLD is still the master")}, box.told()[1:])
	require.NoError(t, s.Await(t.Context(), "health", func(p api.Product) bool { return p.Verdict.Rule == "healthy" }))

	require.NoError(t, os.Truncate(said, 0))
	box.close(true)
	killed := time.Now()
	old.Kill()
	e2e.AwaitEpoch(t, s, epoch+1)
	t.Logf("the new master was there after %s, in which two hooks ran", time.Since(killed).Round(time.Millisecond))
	leader := s.Leader(t.Context())
	leader.Kill()
	box.close(false)
	awaitTold(5)
	require.NoError(t, leader.Start())
	require.NoError(t, old.Start(t.Context()))
	require.NoError(t, s.Await(t.Context(), "health", func(p api.Product) bool { return p.Verdict.Rule == "healthy" }))
	assert.Equal(t, []string{named("trigger shop: failover from OLD to NEXT began"),
		named("resolve shop: NEXT is the master")}, box.told()[3:])
	assert.Equal(t, box.got[3].Key, box.got[4].Key)
	assert.Regexp(t, named(`^\S+ \S+ UTC, plan \d+: Master OLD failed, and NEXT took over`), box.got[4].Happened)
	require.NotNil(t, box.got[4].Lost)
	assert.Equal(t, topology.No, box.got[4].Lost.Answer, box.got[4].Lost.Text)
	e2e.AwaitAnswers(t, s, named(`Master OLD failed.* Anything lost: No\. Semi-sync protected`), "status") // at another leader

	ran, err := os.ReadFile(said)
	require.NoError(t, err)
	between := fmt.Sprintf(" failover %d %s %s", epoch+1, old.Addr(), next.Addr())
	assert.Equal(t, "before"+between+"\nafter"+between+"\n", string(ran))
	_, out, _ = e2e.Command(t, s, "history", "shop")
	assert.Contains(t, out, "after-hooks ")
	assert.Contains(t, out, "first; ready failed: exit status 1", "it said no again, and stops no failover")
	for _, w := range s.Watchers {
		assert.NotContains(t, w.Output(), "hunter2")
	}
}

func TestStoredReceiversHearOfOpenIncidentsAndOutliveQuorumRecovery(t *testing.T) {
	testenv.Long(t)
	s := e2e.NewStage(t, stage.Options{Webs: -1}) // two watchers are lost
	run := func(args ...string) {
		t.Helper()
		e2e.Succeed(t, s, args...)
	}
	add := func(name string) *inbox {
		box, file := &inbox{}, filepath.Join(t.TempDir(), "url")
		receiver := httptest.NewServer(box)
		t.Cleanup(receiver.Close)
		require.NoError(t, os.WriteFile(file, []byte(receiver.URL+"/hunter2"), 0o600))
		run("notify", "add", name, "--url-file", file, "--news", "maintenance")
		return box
	}
	awaitTold := func(box *inbox, start string) {
		t.Helper()
		require.Eventually(t, func() bool { return strings.Contains(strings.Join(box.told(), "\n"), start) }, e2e.Timeout, 20*time.Millisecond)
	}
	first := add("first")
	run("server", "maintenance", "shop", "db3", "--reason", "new disk", "--yes")
	awaitTold(first, "trigger shop")
	second := add("second")
	awaitTold(second, "trigger shop")
	run("notify", "remove", "first")
	renamed := add("renamed")
	awaitTold(renamed, "trigger shop")

	survivor := s.Leader(t.Context()) // another may lack the latest entries
	for _, w := range s.Watchers {
		w.Kill()
	}
	file := filepath.Join(s.Dir, fmt.Sprintf("w%d.yaml", slices.Index(s.Watchers, survivor)+1))
	code, out, errs := e2e.Run(t, "watchers", "recover", "--yes", "--config", file)
	require.Zero(t, code, errs)
	require.NoError(t, survivor.Start())
	require.NoError(t, s.Await(t.Context(), "the recovered watcher", func(p api.Product) bool { return p.Mode == topology.Observe }))
	run("notify", "test")
	later := add("later")
	awaitTold(later, "trigger shop")
	run("mode", "shop", "auto", "--yes")
	run("server", "maintenance", "shop", "db3", "--end", "--yes")
	for _, box := range []*inbox{second, renamed, later} {
		awaitTold(box, "resolve over: shop: db3 is in maintenance")
	}
	assert.Len(t, first.told(), 1)
	assert.NotContains(t, out+errs+survivor.Output(), "hunter2")
}

func TestWatchersDifferByAHooksScriptAndNotByTheirNames(t *testing.T) {
	testenv.Long(t)
	s := borrowThree(t, stage.Options{Webs: -1})
	script := func(id, text string) string {
		path := filepath.Join(s.Dir, id+".sh")
		require.NoError(t, os.WriteFile(path, []byte("#!/bin/sh\n"+text), 0o700))
		return path
	}
	for i, w := range s.Watchers {
		id := fmt.Sprintf("w%d", i+1)
		file := filepath.Join(s.Dir, id+".yaml")
		require.NoError(t, os.WriteFile(file, fmt.Appendf(e2e.Must(os.ReadFile(file)),
			"\nhooks: [{name: tell, moment: after, command: [%s, %s, --via=w1]}]\n", script(id, "echo a"), id), 0o600))
		w.Kill()
		require.NoError(t, w.Start())
	}
	awaitDifferent := func(want ...string) {
		t.Helper()
		require.EventuallyWithT(t, func(c *assert.CollectT) {
			p, err := s.Status(t.Context())
			require.NoError(c, err)
			var named []string
			for _, problem := range p.Problems().Of(summary.WatchersDiffer) {
				named = append(named, problem.Subject)
			}
			assert.Equal(c, want, named)
		}, e2e.Timeout, 100*time.Millisecond)
	}
	for _, id := range []string{"w2", "w3"} {
		script(id, "echo b")
		awaitDifferent(id)
		script(id, "echo a")
		awaitDifferent()
	}
}
