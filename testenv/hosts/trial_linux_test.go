package hosts

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/ledger"
)

// deployment is a site and the application that writes there.
type deployment struct {
	from  beginning
	site  *Site
	app   *application // nil until there is something to write to
	setUp string       // the figures of the getting-started page
	past  *past        // nil unless db1 is of an inherited site
	// byName is true if the hosts enroll with their DNS names.
	byName bool
	// chain has the hosts whose MySQL servers are in the product. It is nil when all are.
	chain []*Host
}

func (d *deployment) servers() []*Host {
	if d.chain == nil {
		return d.site.Hosts
	}
	return d.chain
}

func (d *deployment) close(t testing.TB) {
	if d == nil || d.site == nil {
		return
	}
	if d.app != nil {
		d.app.close()
	}
	assert.NoError(t, d.site.Close())
	d.site, d.app = nil, nil
}

// trial is one scenario being played. Its methods end it when they fail, but for those that return an error.
type trial struct {
	testing.TB
	*deployment

	// since and entry are the time and the latest entry of the history at which the scenario proper began.
	since time.Time
	entry uint64
	// limit bounds each command and each wait.
	limit time.Duration

	figures string // three columns of the summary
	notes   []string
}

func (t *trial) progress(text string) { t.Log(text) }

func (t *trial) thisPackage() string {
	deb, err := Package(t.Context(), t.progress)
	require.NoError(t, err)
	return deb
}

func (t *trial) boot(from beginning) {
	deb := t.thisPackage()
	platform, err := PlatformNamed(from.platform)
	require.NoError(t, err)
	if from.release != "" {
		deb, err = PackageOf(t.Context(), string(from.release), t.progress)
		require.NoError(t, err)
	}
	t.site, err = Up(t.Context(), platform, deb, t.progress)
	require.NoError(t, err)
}

func (t *trial) setUpByFiles() { require.NoError(t, t.site.SetUpByFiles(t.Context())) }

func (t *trial) db(n int) *Host { return t.site.Hosts[n-1] }

// desk is the host at which the operator works, for it is never the master.
func (t *trial) desk() *Host { return t.db(4) }

// try runs a script that has the site's variables, and the operator's certificate once there is one.
func (t *trial) try(h *Host, script string) (string, error) {
	ctx, cancel := context.WithTimeout(t.Context(), t.limit)
	defer cancel()
	out, err := h.Command(ctx, t.site.Assignments()+script).CombinedOutput()
	if err != nil {
		return string(out), fmt.Errorf("%s# %s: %w\n%s", h.Name, script, err, out)
	}
	return strings.TrimSpace(string(out)), nil
}

func (t *trial) run(h *Host, script string) string {
	t.Helper()
	out, err := t.try(h, script)
	require.NoError(t, err)
	return out
}

func (t *trial) each(hosts []*Host, script string) {
	t.Helper()
	require.NoError(t, Each(hosts, func(h *Host) error { _, err := t.try(h, script); return err }))
}

// plainClient is mysql without the habits of an inherited .my.cnf.
const plainClient = `mysql --defaults-file=<(echo '[client]'; grep -s '^user\|^password' ~/.my.cnf) --batch --skip-column-names ` +
	"--default-character-set=utf8mb4"

// mysqlCommand runs statements in a session without the limits of an inherited server.
func mysqlCommand(statements string) string {
	return plainClient + " --init-command='SET autocommit = ON, sql_safe_updates = OFF, sql_select_limit = 1000000000, " +
		"max_execution_time = 0' <<'END'\n" + statements + "\nEND\n"
}

func (t *trial) sql(h *Host, statements string) string {
	t.Helper()
	return t.run(h, mysqlCommand(statements))
}

func (t *trial) createShop(master *Host) { t.sql(master, shopSQL) }

// await tries until it succeeds.
func (t *trial) await(what string, try func() error) {
	t.Helper()
	require.NoError(t, within(t.Context(), t.limit, try), "waiting for %s", what)
}

// within tries less often than testenv.Poll does, for each try starts programs on a host.
func within(ctx context.Context, limit time.Duration, try func() error) error {
	return testenv.Poll(ctx, limit, func(ctx context.Context) error {
		err := try()
		if err != nil {
			_ = testenv.Pause(ctx, 300*time.Millisecond)
		}
		return err
	})
}

// awaitScript waits until a script succeeds.
func (t *trial) awaitScript(h *Host, script string) {
	t.Helper()
	t.await(script, func() error { _, err := t.try(h, script); return err })
}

// ask runs a command of failoverd and reads its JSON, whatever its exit status.
func (t *trial) ask(h *Host, command string, into any) error {
	out, err := t.try(h, "failoverd "+command+" -o json 2>/tmp/said || [ $? ]")
	if err == nil && json.Unmarshal([]byte(out), into) != nil {
		said, _ := t.try(h, "cat /tmp/said")
		return fmt.Errorf("%s# failoverd %s: %s%s", h.Name, command, out, said)
	}
	return err
}

// awaitAt waits until the leader's status of shop, as a host gets it, meets a condition.
func (t *trial) awaitAt(h *Host, what string, holds func(api.Product) bool) (p api.Product) {
	t.Helper()
	t.await(what, func() error {
		var status api.Status
		if err := t.ask(h, "status shop", &status); err != nil {
			return err
		}
		if !status.Leads || len(status.Products) != 1 {
			return errors.New("no leader answers for shop")
		}
		if p = status.Products[0]; !holds(p) {
			return fmt.Errorf("epoch %d, %+v", p.Epoch, p.Verdict)
		}
		return nil
	})
	return p
}

func (t *trial) product() api.Product {
	t.Helper()
	return t.awaitAt(t.desk(), "a status", func(api.Product) bool { return true })
}

func (t *trial) healthy(p api.Product) bool {
	astray := slices.ContainsFunc(p.Servers, func(s api.Server) bool { return !s.Up || s.Standing != topology.In })
	return len(p.Servers) == len(t.servers()) && !astray && p.Mode == topology.Auto && p.Verdict.Rule == "healthy" && p.Protected &&
		p.Open == nil
}

func (t *trial) awaitHealthy() api.Product {
	t.Helper()
	return t.awaitAt(t.desk(), "a healthy and protected chain", t.healthy)
}

// awaitSuccessor waits until another server than old is the master, as the host h sees it.
func (t *trial) awaitSuccessor(h, old *Host) {
	t.Helper()
	t.awaitAt(h, "a successor of "+old.Name, func(p api.Product) bool { return p.Open == nil && nameIn(p, topology.Master) != old.Name })
}

func nameIn(p api.Product, seat topology.Seat) string {
	for _, s := range p.Servers {
		if s.Seat == seat {
			return s.Name
		}
	}
	return ""
}

func (t *trial) seat(seat topology.Seat) *Host {
	t.Helper()
	h := t.site.Host(nameIn(t.product(), seat))
	require.NotNil(t, h, "no host is the %s", seat)
	return h
}

func (t *trial) master() *Host { return t.seat(topology.Master) }

func (t *trial) switchover() {
	t.Helper()
	t.run(t.desk(), "failoverd switchover shop --yes --reason test")
	t.awaitHealthy()
}

func (t *trial) makeLeader(h *Host) {
	t.awaitScript(t.desk(), "failoverd status -o json | jq -e '.leader.id == \""+h.Name+"\"' || { failoverd watchers transfer "+h.Name+
		"; false; }")
}

// endHoldDown lets the next silent master be failed over at once.
func (t *trial) endHoldDown() {
	if last := t.awaitHealthy().Last; last != nil && last.Kind == string(promote.Failover) {
		t.switchover()
		t.awaitWrites()
	}
}

// mark says that the scenario proper begins now.
func (t *trial) mark() {
	if entries := t.history(); len(entries) > 0 {
		t.entry = entries[len(entries)-1].ID
	}
	t.since = time.Now()
}

// history is what happened since the mark.
func (t *trial) history() (entries []journal.Entry) {
	t.Helper()
	t.await("the history", func() error { return t.ask(t.desk(), "history --number 500", &entries) })
	return slices.DeleteFunc(entries, func(e journal.Entry) bool { return e.ID <= t.entry })
}

// assertPromotions waits for health, and compares the promotions since the mark.
func (t *trial) assertPromotions(want ...promote.Kind) {
	t.Helper()
	t.awaitHealthy()
	var got []promote.Kind
	for _, e := range t.history() {
		kind := promote.Kind(e.What)
		if (kind == promote.Failover || kind == promote.Switchover) && (e.Result == journal.ResultDone || e.Result == journal.ResultSuperseded) {
			got = append(got, kind)
		}
	}
	assert.Equal(t, want, got, "the promotions in the history")
}

// awaitWrites waits until a write that is sent from now on is acknowledged.
func (t *trial) awaitWrites() {
	t.Helper()
	now := time.Now()
	t.await("an acknowledged write", func() error {
		if len(t.app.Since(now).Acked()) > 0 {
			return nil
		}
		failed := t.app.Writes().Errors()
		return fmt.Errorf("the latest error: %+v", failed[max(0, len(failed)-1):])
	})
}

// judge ends each scenario that has writes: the chain heals, and all servers have all acknowledged rows and no refused one.
func (t *trial) judge() {
	if t.app == nil {
		return
	}
	t.awaitHealthy()
	t.awaitWrites()
	t.judgeRows(t.master())
}

func (t *trial) judgeRows(master *Host) {
	defer t.app.Hold()()
	o := t.outageOf(t.app.Writes(), master)
	t.figures = fmt.Sprintf("%d\t%d\t%.2f s", o.acked, o.lost, o.stopped.Seconds())
	t.Logf("%d writes acknowledged, %d lost; the longest pause was %s", o.acked, o.lost, o.stopped.Round(time.Millisecond))

	checksum := mysqlCommand("CHECKSUM TABLE shop.ledger")
	t.await("the same rows on all servers", func() error {
		want := t.run(master, checksum)
		return Each(t.servers(), func(h *Host) error {
			if got, err := t.try(h, checksum); err != nil || got != want {
				return errors.Join(err, fmt.Errorf("%s has %q, the master %q", h.Name, got, want))
			}
			return nil
		})
	})
}

// outage is what an application has met since the mark.
type outage struct {
	// stopped is the longest time between two acknowledged writes.
	stopped     time.Duration
	acked, lost int
}

// outageOf asserts that the master has the rows of a ledger. No write may be under way.
func (t *trial) outageOf(writes ledger.Writes, master *Host) outage {
	acked := writes.Acked().Where(func(w ledger.Write) bool { return w.Known.After(t.since) })
	// The scenario's beginning counts as an acknowledgement: the first pause is measured from there.
	pause := append(ledger.Writes{{Known: t.since, Outcome: ledger.Acked}}, acked...).Outage(t.since)
	return outage{pause, len(acked), assertRows(t, master.Name, writes, strings.Fields(t.sql(master, "SELECT id FROM shop.ledger")))}
}

// note adds to the scenario's line in the summary.
func (t *trial) note(format string, args ...any) {
	t.Helper()
	t.Logf(format, args...)
	t.notes = append(t.notes, fmt.Sprintf(format, args...))
}
