package differential

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
)

type restoreKind struct {
	name  string
	check func(*history, *testing.T)
	// physical says that it needs a physical base.
	physical bool
}

const export = "export"

// restoreGroups each have one kind that makes a server of its own, which takes longest. An undo changes the source, and comes last.
var restoreGroups = [][]restoreKind{
	{{name: "to a time", check: (*history).restoreToTime}, {name: "undo of tables", check: (*history).undoTables}},
	{{name: "to the end", check: (*history).restoreToEnd}, {name: "drill", check: (*history).drill}},
	{{name: "to a GTID", check: (*history).restoreToGTID}, {name: "undo of a database", check: (*history).undoDatabase}},
	{{name: "resumed", check: (*history).resume}, {name: "new logical", check: (*history).restoreLogical}},
	{{name: export, check: (*history).export}, {name: "new physical", check: (*history).restorePhysical, physical: true}},
}

func into(server *testenv.Server, flags ...string) []string {
	return append([]string{"restore", product, "--into", server.Addr(), "--user", "restorer"}, flags...)
}

// restoreInto restores into the emptied target, and returns its picture.
func (h *history) restoreInto(t *testing.T, flags ...string) picture {
	h.empty(t, h.target)
	return h.restoreAt(t, h.target, flags...)
}

// restoreAt restores into a server as it is, and returns its picture.
func (h *history) restoreAt(t *testing.T, server *testenv.Server, flags ...string) picture {
	said := h.report(t, into(server, flags...)...)
	return h.notedPicture(t, server.Socket, said.Report.Notes)
}

// report is what a restore or an export says.
type report struct {
	Method   string
	Report   struct{ Notes notes }
	Commands []string
	Notes    notes
}

// report runs a command that must succeed: a restore that is refused is as wrong as one that differs.
func (h *history) report(t *testing.T, args ...string) (said report) {
	t.Helper()
	require.NoError(t, json.Unmarshal([]byte(h.run(t, append(args, "-o", "json")...)), &said))
	return said
}

func (h *history) notedPicture(t *testing.T, socket string, said notes) picture {
	p := h.picture(t, socket)
	p.notes = said
	return p
}

func (h *history) restoreSnapshot(t *testing.T, m snapshot.Manifest) {
	want, _ := h.pictureOf(m)
	got := h.restoreInto(t, "--snapshot", m.ID)
	want.assertEqual(t, got)
	assert.Equal(t, want.counters, got.counters)
}

func (h *history) restoreToEnd(t *testing.T) { h.end.assertEqual(t, h.restoreInto(t)) }

func (h *history) restoreToGTID(t *testing.T) {
	m := pick(h.dice, h.early, h.late)
	m.assertEqual(t, h.restoreInto(t, "--to-gtid", m.gtids))
}

func (h *history) restoreToTime(t *testing.T) {
	m := pick(h.dice, h.early, h.late)
	m.assertEqual(t, h.restoreInto(t, "--to-time", m.at.UTC().Format(time.RFC3339Nano)))
}

// resume interrupts a restore once a table has its first rows, and runs it again.
func (h *history) resume(t *testing.T) {
	table, signal := pick(h.dice, "ledger", "stock", "sessions"), pick(h.dice, os.Interrupt, os.Kill)
	for attempt, interrupted := 1, false; !interrupted; attempt++ {
		require.LessOrEqual(t, attempt, 3, "each restore ended before it was interrupted")
		h.empty(t, h.target)
		restore := start(t, h.command(t, into(h.target)...))
		if !restore.await(t, 20*time.Millisecond, func() bool { return holds(t, h.target, "SELECT 1 FROM sized."+table+" LIMIT 1") }) {
			require.True(t, restore.ProcessState.Success(), restore.Stderr)
		}
		restore.stop(signal)
		interrupted = !restore.ProcessState.Success()
	}
	require.Eventually(t, func() bool {
		return holds(t, h.target, "SELECT COUNT(*) = 0 FROM information_schema.PROCESSLIST "+
			"WHERE USER NOT IN ('root', 'event_scheduler', 'system user')")
	}, e2e.Timeout, 50*time.Millisecond)
	h.end.assertEqual(t, h.restoreAt(t, h.target))
}

func (h *history) restoreLogical(t *testing.T) { h.end.assertEqual(t, h.restoreNew(t, "logical")) }

func (h *history) restorePhysical(t *testing.T) { h.end.assertEqual(t, h.restoreNew(t, "physical")) }

// restoreNew restores into a new server, starts that, and returns its picture.
func (h *history) restoreNew(t *testing.T, method string) picture {
	dir := filepath.Join(h.dir, method)
	said := h.report(t, "restore", product, "--new", dir, "--method", method)
	require.Equal(t, method, said.Method)
	socket := h.target.Socket + "2" // its path is short enough
	server := start(t, exec.Command(h.install.Mysqld, "--defaults-file="+filepath.Join(dir, "my.cnf"), "--socket="+socket,
		"--skip-networking", "--innodb-buffer-pool-size=128M"))
	db := e2e.Must(sql.Open("mysql", "root@unix("+socket+")/"))
	defer db.Close()
	require.True(t, server.await(t, 100*time.Millisecond, func() bool { return db.PingContext(t.Context()) == nil }), "mysqld ended")
	return h.notedPicture(t, socket, said.Report.Notes)
}

// drill can only be asked for its own verdict: its server is gone when it ends.
func (h *history) drill(t *testing.T) { h.run(t, "drill", product) }

// export loads the files with the commands that are printed.
func (h *history) export(t *testing.T) {
	h.empty(t, h.target)
	dir := filepath.Join(h.dir, "export")
	said := h.report(t, "export", product, "--to", dir)
	clients := fmt.Sprintf(`set -o pipefail; mysql() { %q --no-defaults -uroot -S %q "$@"; }; mysqlbinlog() { %q --no-defaults "$@"; }; `,
		h.install.Mysql, h.target.Socket, h.install.Mysqlbinlog)
	for _, command := range said.Commands {
		shell := exec.CommandContext(t.Context(), "bash", "-c", clients+command)
		shell.Dir = dir
		out, err := shell.CombinedOutput()
		require.NoError(t, err, "%s: %.2000s", command, out)
		for line := range strings.Lines(string(out)) {
			said.Notes = append(said.Notes, snapshot.Note{Text: line})
		}
	}
	h.end.assertEqual(t, h.notedPicture(t, h.target.Socket, said.Notes))
}

// undo restores a part into the source, as it was at the late moment, and returns the source's picture.
func (h *history) undo(t *testing.T, flags ...string) picture {
	uuid, _, _ := strings.Cut(h.late.gtids, ":")
	next := fmt.Sprintf("%s:%d", uuid, e2e.Must(gtidset.Parse(h.late.gtids)).Count()+1)
	return h.restoreAt(t, h.source, append(flags, "--before", next)...)
}

func (h *history) undoTables(t *testing.T) {
	tables, flags := append([]string{"sized.ledger", "sized.sessions", "sized.counters"}, relatedTables...), []string{"--replace"}
	for _, table := range tables {
		flags = append(flags, "--table", table)
	}
	got := h.undo(t, flags...)
	h.late.assertPartEqual(t, got, func(object string) bool { return slices.Contains(tables, object) })
	h.end.assertPartEqual(t, got, func(object string) bool { return h.end.objects[object] != nil && !slices.Contains(tables, object) })
}

func (h *history) undoDatabase(t *testing.T) {
	openSession(t, h.source).must("DROP DATABASE shop", "DROP DATABASE blog")
	got := h.undo(t, "--database", "shop", "--database", "blog")
	undone := func(object string) bool {
		return strings.HasPrefix(object, "shop.") || strings.HasPrefix(object, "blog.")
	}
	h.late.assertPartEqual(t, got, undone)
	h.end.assertPartEqual(t, got, func(object string) bool { return !undone(object) })
}
