package hosts

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/test/released"
	"github.com/failoverd/failoverd/testenv/emulators"
)

var (
	withHosts = flag.Bool("hosts", false, "run the scenarios, and fail on a machine that cannot")
	only      = flag.String("only", "", "an expression that chooses scenarios by name")
	essential = flag.Int("essential", 0, "play only this group of the essential scenarios, from 1")
	logs      = flag.String("logs", os.TempDir(), "the directory in which a failed scenario leaves the hosts' journals")
	byFiles   = flag.Bool("by-files", false, "set up the running installation by files, and not as the getting-started page says")
)

// beginning is what a scenario finds.
type beginning struct {
	// runs is true for a healthy installation under writes. It serves one scenario after the other, until one fails. past is true if it
	// was founded on a db1 of the inherited site.
	runs, past bool
	// platform is empty for the default, and release for this tree's package.
	platform string
	release  released.Release
}

var (
	running         = beginning{runs: true}
	runningWithPast = beginning{runs: true, past: true}
	// stock is new hosts with failoverd's package.
	stock beginning
)

func (b beginning) on(platform string) beginning { b.platform = platform; return b }

func (b beginning) of(release released.Release) beginning { b.release = release; return b }

type scenario struct {
	name string
	from beginning
	play func(*trial)
}

// essentialScenarios are the groups that CI plays in turns, one for each change.
var essentialScenarios = [][]scenario{
	{
		{"getting-started", runningWithPast, gettingStarted},
		{"revoked-certificate", runningWithPast, revokedCertificate},
		{"restart-master", runningWithPast, restartMaster},
		{"restart-follower", runningWithPast, restartFollower},
	},
	{
		{"fault-syn-dropped", running, judged(perRequest, filtered(theMaster, "in", "tcp dport 3306 "+syn+" drop"))},
		{"fault-privilege-revoked", running, judged(perRequestTLS,
			altered("REVOKE INSERT ON shop.* FROM shop", "GRANT INSERT ON shop.* TO shop"))},
	},
	{
		{"fault-firewalls-reloaded", running, judged(pooled, ledBy(theMaster, firewallsReloaded))},
	},
}

var scenarios = []scenario{
	{"data-beyond-repair", runningWithPast, dataBeyondRepair},
	{"root-password", runningWithPast, rootGetsAPassword},

	{"switchovers", running, switchovers},
	{"pool-leaves-former-master", running, poolLeavesFormerMaster},
	{"dump-and-drill", running, dumpAndDrill},
	{"restore", running, restore},
	{"key-ends", running, keyEnds},
	{"restore-after-dump-rebuild", running, restoreAfterDumpRebuild},
	{"first-operator", running, firstOperatorEndsUnused},
	{"rotate-passwords", running, rotatePasswords},
	{"reboot-master", running, rebootMaster},
	{"rolling-restart", running, rollingRestart},
	{"restart-candidate", running, restartCandidate},
	{"reinstall-failoverd", running, reinstallFailoverd},
	{"remove-and-install", running, removeAndInstall},
	{"snapshot-after-rewind", running, snapshotAfterRewind},
	{"kill-master", running, killMaster},
	{"power-loss", running, powerLoss},
	{"freeze-master", running, freezeMaster},
	{"freeze-in-hold-down", running, freezeInHoldDown},
	{"errant-row", running, errantRow},
	{"empty-disk", running, emptyDisk},
	{"stop-cut-off-master", running, stopCutOffMaster},
	{"clean-split", running, cleanSplit},
	{"partial-cut", running, partialCut},
	{"reboot-all", running, rebootAll},
	{"power-loss-of-all", running, powerLossOfAll},

	{"settings-on-8.4", running.on(oracleDeb), settingsEverywhere},
	{"settings-on-8.0", running.on(percona), settingsEverywhere},

	{"getting-started-on-redhat", running.on(redHat), gettingStarted},

	// These need the real package of MySQL, or others of its release.
	{"wordpress-follows", running.on(debianSid), wordPressFollows},
	{"apt-at-replica", running.on(debianSid), aptAtReplica},
	{"apt-at-master", running.on(debianSid), aptAtMaster},
	{"apt-with-plain-my-cnf", running.on(debianSid), aptWithPlainMyCnf},

	{"life-on-ubuntu", stock.on(ubuntu), wholeLife},
	{"life-on-oracle-deb", stock.on(oracleDeb), wholeLife},
	{"life-on-oracle-rpm", stock.on(oracleRPM), wholeLife},
	{"life-on-redhat", stock.on(redHat), wholeLife},
	{"life-on-percona", stock.on(percona), wholeLife},
	{"life-on-debian-sid", stock.on(debianSid), wholeLife},
	{"recovery-from-base", stock, recoveryFromBase},
	{"dry-runs", stock, dryRunsTellAll},
	{"apparmor", stock.on(ubuntu), underAppArmor},
	{"from-one-server", stock, fromOneServer},
	{"from-running-chain", stock.on(debianSid), fromRunningChain},
	{"old-star-of-three", stock.on(ubuntu), fromOldChain(330*time.Second, 1, 1)},
	{"old-line-of-four", stock.on(oracleDeb), fromOldChain(10*time.Second, 1, 2, 3)},
	{"old-chain-interrupted", stock, oldChainInterrupted},
	{"like-the-master", stock, likeTheMaster},
	{"tls-required", stock, tlsRequired},
	{"private-store", stock, privateStoreGetsNewKeys},
	{"at-google", stock, lifeAtVendor(emulators.Google, emulators.Azure)},
	{"at-azure", stock, lifeAtVendor(emulators.Azure, emulators.Google)},
	{"three-hosts", stock, threeHosts},
	{"bad-tokens", stock, badTokens},
	{"enroll-killed", stock, enrollKilled},
	{"ansible", stock.on(debianSid), ansibleEnrolls},
	{"puppet-and-cloud-init", stock.on(debianSid), puppetAndCloudInitEnroll},
	{"roles-by-files", stock.on(debianSid), rolesByFiles},
	{"two-sites", stock, twoSites},
	{"standby-from-backup", stock, standbyFromBackup},
	{"from-foreign-source", stock, fromForeignSource},
	{"from-rds", stock, fromRDS},
	{"replace-hosts", stock, replaceHosts},
	{"replace-watchers", stock, replaceWatchers},
	{"move-and-remove-host", stock, moveAndRemoveHost},
	{"copies", stock, copiesChangeNothing},
	{"web-token", stock, webTokenEnrolls},
	{"leave", stock.on(debianSid), leaveEverywhere},
	{"leave-without-watchers", stock, leaveWithoutWatchers},
	{"leave-before-watchers-return", stock, leaveBeforeWatchersReturn},
	{"tarball-and-other-logins", stock.on(debianSid), tarballAndOtherLogins},
	{"package-install", stock.on(debianSid), packageInstall},
	{"failed-first-start", stock, failedFirstStart},
	{"adopt-doctor-auto", stock, adoptDoctorAuto},
	{"upgrade-by-files", stock.on(debianSid).of(released.Last), upgradeByPackage},
	{"upgrade-enrolled", stock.on(debianSid).of(released.Last), upgradeEnrolled},
	{"upgrade-then-certificates-end", stock.on(debianSid).of(released.Last), upgradeInTheSecondYear},
	{"upgrade-stays-green", stock.on(oracleDeb).of(released.Last), upgradeStaysGreen},
}

func TestScenarios(t *testing.T) {
	err := Unavailable(t.Context())
	switch {
	case *withHosts:
		require.NoError(t, err)
	case err != nil:
		t.Skip(err)
	default:
		t.Skip("make test-hosts does this")
	}
	chosen, err := regexp.Compile(*only)
	require.NoError(t, err, "-only")

	var summary strings.Builder
	table := tabwriter.NewWriter(&summary, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "SCENARIO\tRESULT\tACKNOWLEDGED\tLOST\tLONGEST PAUSE\tTOOK\t")
	var d *deployment
	defer func() { d.close(t) }()
	played := 0
	all := slices.Concat(slices.Concat(essentialScenarios...), scenarios, judgedScenarios)
	if *essential > 0 {
		require.LessOrEqual(t, *essential, len(essentialScenarios), "-essential")
		all = essentialScenarios[*essential-1]
	}
	for _, scenario := range all {
		if !chosen.MatchString(scenario.name) {
			continue
		}
		played++
		this, began := &trial{limit: patience, figures: "-\t-\t-"}, time.Now()
		passed := t.Run(scenario.name, func(t *testing.T) {
			if d == nil || !scenario.from.runs || scenario.from != d.from {
				d.close(t)
				d = &deployment{from: scenario.from}
			}
			this.TB, this.deployment = t, d
			defer this.end(scenario.from)
			this.begin(scenario.from)
			scenario.play(this)
			this.judge()
		})
		if d != nil && d.site == nil {
			d = nil
		}
		result := "passed"
		if !passed {
			result = "FAILED"
		}
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\n", scenario.name, result, this.figures, time.Since(began).Round(time.Second),
			strings.Join(this.notes, "; "))
	}
	require.NotZero(t, played, "no scenario has a name like %q", *only)
	require.NoError(t, table.Flush())
	fmt.Print("\n", summary.String(), "\n")
}

// begin brings about what the scenario is to find.
func (t *trial) begin(from beginning) {
	if t.site == nil {
		t.boot(from)
		if !from.runs {
			return
		}
		switch {
		case *byFiles:
			t.setUpByFiles()
		case from.past:
			t.byName = true
			t.inherit()
			fallthrough
		default:
			t.setUpAsThePageSays()
		}
		t.awaitHealthy()
		if t.past == nil {
			t.createShop(t.master())
		}
		t.app = startApplication(t.site, proxy)
		t.awaitWrites()
	}
	t.endHoldDown()
	t.mark()
}

// end keeps the journals of a failed scenario, and the hosts only if the next scenario can use them.
func (t *trial) end(from beginning) {
	if t.Failed() && t.site != nil {
		said, _ := t.try(t.desk(), "failoverd status; failoverd topology; failoverd history --number 15")
		dir := filepath.Join(*logs, "hosts-"+filepath.Base(t.Name()))
		t.Logf("%s\nthe hosts' journals are in %s (error: %v)", said, dir, t.site.SaveJournals(t.Context(), dir))
	}
	if t.Failed() || !from.runs {
		t.close(t.TB)
	}
}
