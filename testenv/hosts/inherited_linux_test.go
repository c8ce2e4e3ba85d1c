package hosts

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/testenv/inherited"
)

// past is what db1 had before failoverd came, and what the dry runs said of it.
type past struct {
	traits inherited.Site
	// answers are db1's to the probe.
	answers map[string]string
	// announced are the checks that a dry run has warned of, and cures the repairs that it has demanded.
	announced, cures []string
}

// inherit gives db1 the shop and the traits of an inherited site.
func (t *trial) inherit() {
	first, choice := t.db(1), os.Getenv(inherited.Variable)
	bed := inherited.Bed{Version: t.sql(first, "SELECT VERSION()"), Hosts: true}
	traits, err := inherited.Pick(cmp.Or(choice, "all"), bed)
	if err == nil && choice == "" { // thousands of tables cost minutes, and a MyISAM table needs a cure
		names := append(traits.Without("thousands-of-tables", "engines-disabled").Names(), "myisam-table")
		traits, err = inherited.Pick(strings.Join(names, ","), bed)
	}
	require.NoError(t, err)
	require.NoError(t, first.OpenUsual(t.Context(), "3307")) // of the trait other-port
	t.past = &past{traits: traits}
	t.Logf("db1 has %d traits: %s", len(traits), strings.Join(traits.Names(), ", "))

	options := func(lines []string) string { return "<<'END'\n[mysqld]\n" + strings.Join(lines, "\n") + "\nEND\n" }
	config := append(traits.Config(), "bind-address = 0.0.0.0")
	if slices.Contains(traits.Names(), "change-data-capture") { // init switches no GTIDs on under a reader of the binary log
		config = append(config, "gtid_mode = ON", "enforce_gtid_consistency = ON")
	}
	var anew, image, shell, scripts string
	if lines := traits.Initialize(); len(lines) > 0 {
		anew = "find /var/lib/mysql -mindepth 1 -delete; cat >/tmp/anew.cnf " + options(lines) +
			"mysqld --defaults-file=/tmp/anew.cnf --initialize-insecure --user=mysql --datadir=/var/lib/mysql\n"
		scripts = mysqlCommand("SET sql_log_bin = OFF; INSTALL PLUGIN auth_socket SONAME 'auth_socket.so'; " +
			"ALTER USER root@localhost IDENTIFIED WITH auth_socket")
	}
	scripts += mysqlCommand(shopSQL)
	for _, trait := range traits {
		image += "(" + cmp.Or(trait.Image, ":") + ")\n"
		shell += "(" + cmp.Or(trait.Shell, ":") + ")\n"
	}
	require.NoError(t, Each(t.site.Hosts, func(h *Host) error {
		script := image
		if h == first {
			script = anew + image + shell + "cat >/etc/mysql/mysql.conf.d/shop.cnf " + options(config)
		}
		_, err := t.try(h, "systemctl stop mysql\n"+script+"systemctl start mysql || { tail /var/log/mysql/error.log; false; }")
		return err
	}))
	t.run(first, scripts)
	for _, trait := range traits {
		t.applyTrait(trait)
	}
	t.past.answers = inherited.Ask(t.asRootAt(first))
	t.startNeighbours()
}

// applyTrait runs a trait's SQL at db1 and writes its files. Files that depend on no SQL are at every host, as one DBA copies them.
func (t *trial) applyTrait(trait inherited.Trait) {
	hosts := t.site.Hosts
	if script := trait.Script(); script != "" {
		hosts = hosts[:1]
		require.NoError(t, os.WriteFile(t.site.Share+"/trait.sql", []byte(script), 0o644))
		_, err := t.try(t.db(1), plainClient+" </mnt/trait.sql")
		assert.NoError(t, err, trait.Name)
	}
	for path, text := range trait.Files {
		t.each(hosts, "umask 077; cat >~/"+path+" <<'END'\n"+text+"END")
	}
}

// startNeighbours starts the programs that work beside failoverd at db1. The report is first: FLUSH TABLES WITH READ LOCK that meets its
// beginning stops all writes until it ends, with failoverd or without.
func (t *trial) startNeighbours() {
	traits := slices.Clone(t.past.traits)
	if at := slices.Index(traits.Names(), "long-report"); at > 0 {
		traits[0], traits[at] = traits[at], traits[0]
	}
	home := "/"
	if slices.Contains(traits.Names(), "root-password") {
		home = "~"
	}
	for _, trait := range traits {
		if trait.Neighbour != "" {
			t.run(t.db(1), fmt.Sprintf("cat >/tmp/%s <<'END'\nwhile :; do %s; sleep 3; done\nEND\n"+
				"systemd-run --quiet --slice neighbours env HOME=%s bash /tmp/%[1]s; sleep 0.2", trait.Name, trait.Neighbour, home))
		}
	}
}

// asRootAt returns a way to ask a host's server in sessions that have its settings.
func (t *trial) asRootAt(h *Host) inherited.Query {
	return func(query string) (string, error) {
		answer, err := t.try(h, plainClient+" --raw 2>&1 <<'END' | grep -v '^--\\|^$' | tail -n 1 || true\n"+query+"\nEND")
		require.NoError(t, err)
		return answer, nil
	}
}

// printedFinding matches a finding of a dry run: its level, its check and its repair.
var printedFinding = regexp.MustCompile(`(?m)^(error|warn) +\S+  (\S+)\n(?:      .*\n)*?      repair: (.*)`)

// cureAsPrinted does the dry run of a command, and the repairs without which it says that the command is refused.
func (t *trial) cureAsPrinted(h *Host, command string) {
	t.Helper()
	said, refusal := t.try(h, command+" --dry-run")
	cured := len(t.past.cures)
	for _, f := range printedFinding.FindAllStringSubmatch(said, -1) {
		if f[1] == api.LevelWarn {
			t.past.announced = append(t.past.announced, f[2])
			continue
		}
		t.past.cures = append(t.past.cures, f[2])
		if sql, atMaster := strings.CutPrefix(f[3], "at the master: "); atMaster {
			t.sql(t.db(1), sql)
		} else {
			t.sql(h, sql)
		}
	}
	require.Equal(t, refusal != nil, len(t.past.cures) > cured, "%s# %s --dry-run\n%s", h.Name, command, said)
	if refusal != nil {
		t.Logf("%s# %s --dry-run\n%s", h.Name, command, said)
	}
}

// warnings returns what doctor finds, as "check server".
func (t *trial) warnings() (found []string) {
	t.Helper()
	var findings []api.Finding
	require.NoError(t, t.ask(t.desk(), "doctor shop", &findings))
	for _, f := range findings {
		if f.Level != api.LevelOK && !strings.HasPrefix(f.Check, api.CheckOfProblem) {
			t.Logf("doctor: %s %s %s: %s", f.Level, f.Server, f.Check, f.Text)
			found = append(found, f.Check+" "+f.Server)
		}
	}
	return found
}

// assertDoctorKnowsNothingNew requires that doctor asks for db1's restart, and else only repeats what a dry run has said,
// or names a trait that only a chain shows.
func (t *trial) assertDoctorKnowsNothingNew() {
	t.Helper()
	if t.past == nil {
		assert.Empty(t, t.warnings())
		return
	}
	known := slices.Clone(t.past.announced)
	for trait, check := range map[string]string{"only-set-global": "saved-settings", "change-data-capture": "outside-replica"} {
		if slices.Contains(t.past.traits.Names(), trait) {
			known = append(known, check)
		}
	}
	assert.Equal(t, []string{"restart-due db1"}, slices.DeleteFunc(t.warnings(), func(warning string) bool {
		return slices.Contains(known, strings.Fields(warning)[0])
	}))
}

// killInheritedMaster kills db1 under writes. Its successor must answer as it did.
func (t *trial) killInheritedMaster() {
	t.signalMaster("KILL")
	t.run(t.db(1), "systemctl stop neighbours.slice")
	t.awaitWrites()
	successor := t.asRootAt(t.master())
	assert.Equal(t, t.past.answers, inherited.Ask(successor))
	assert.NoError(t, t.past.traits.Check(successor))
	t.awaitHealthy()
	assert.NotContains(t, t.warnings(), "restart-due db1")
	t.run(t.desk(), "failoverd verify shop")
	t.assertDataIsEqual()
	t.note("%d traits, cured: %s", len(t.past.traits), strings.Join(t.past.cures, ", "))
}

// rootGetsAPassword sets one at the master, from which it reaches every server, and forgets the hosts' option files.
func rootGetsAPassword(t *trial) {
	const alter = "ALTER USER root@localhost IDENTIFIED WITH "
	denied := func(want int) {
		t.await(fmt.Sprint(want, " servers at which root is denied"), func() error {
			all := t.warnings()
			if n := strings.Count(strings.Join(all, " "), "root-login"); n != want {
				return fmt.Errorf("doctor finds %s", all)
			}
			assert.NotContains(t, strings.Join(all, " "), "stops-closed")
			return nil
		})
	}
	t.sql(t.master(), alter+"caching_sha2_password BY 'Set-in-the-2nd-year'")
	denied(4)
	t.awaitAt(t.desk(), "a problem for each", func(p api.Product) bool { return len(p.Problems().Of(summary.SetUpIncomplete)) == 4 })
	t.each(t.site.Hosts, `printf '[client]\npassword = Set-in-the-2nd-year\n' >>~/.my.cnf; systemctl reload mysql`)
	denied(0)
	restartCandidate(t)
	t.sql(t.master(), alter+"auth_socket")
}

// assertDataIsEqual is about the latest comparison.
func (t *trial) assertDataIsEqual() {
	t.Helper()
	last := t.product().Verification
	assert.Equal(t, journal.DataEqual, last.Result, "%+v", last)
}
