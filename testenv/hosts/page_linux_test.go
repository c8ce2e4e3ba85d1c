package hosts

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

const (
	firstPage    = "../../docs/getting-started.md"
	restorePage  = "../../docs/restore.md"
	disasterPage = "../../docs/disaster-recovery.md"
)

var (
	prompt      = regexp.MustCompile(`^(?:(db[1-4])# )?(.*?)(?:\s+#.*)?$`)
	storeInPage = regexp.MustCompile(`s3://[^' ]+`)
	keysInPage  = regexp.MustCompile(`^export AWS_ACCESS_KEY_ID=\S+ AWS_SECRET_ACCESS_KEY=\S+$`)
	// oneCommand is failoverd with arguments: no second command, no pipe, and so no edited file.
	oneCommand   = regexp.MustCompile(`^failoverd( ('[^']*'|[\w./:=,-]+))+$`)
	printedToken = regexp.MustCompile(`(?m)(?:^|failoverd enroll )(fd1/\S+)`)
)

// line is a command of the page. Without a host it is for every shell.
type line struct{ host, command string }

// codeBlock returns the page's first block of a language that contains a text.
func codeBlock(t testing.TB, page, language, containing string) string {
	t.Helper()
	text, err := os.ReadFile(page)
	require.NoError(t, err)
	for _, block := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(string(text), -1) {
		if strings.Contains(block[1], containing) {
			return block[1]
		}
	}
	require.FailNow(t, "no such block", "%s has no %s block with %q", page, language, containing)
	return ""
}

// pageCommands are the commands of the set-up. There are at most ten, and none edits a file.
func pageCommands(t testing.TB, page string) []line {
	t.Helper()
	return blockCommands(t, page, "failoverd init")
}

// blockCommands is pageCommands for the first block that contains a text.
func blockCommands(t testing.TB, page, containing string) (lines []line) {
	t.Helper()
	for text := range strings.Lines(codeBlock(t, page, "sh", containing)) {
		if text = strings.TrimSpace(text); text != "" && !strings.HasPrefix(text, "#") {
			parts := prompt.FindStringSubmatch(text)
			l := line{host: parts[1], command: parts[2]}
			require.True(t, keysInPage.MatchString(l.command) || l.host != "" && oneCommand.MatchString(l.command),
				"neither the store's keys nor one command of failoverd at a host: %s", text)
			lines = append(lines, l)
		}
	}
	require.LessOrEqual(t, len(lines), 10)
	return lines
}

func TestSetupGuideHasAtMostTenCommandsAndNoFileEdits(t *testing.T) {
	assert.NotEmpty(t, pageCommands(t, firstPage))
	assert.NotEmpty(t, pageCommands(t, disasterPage))
	assert.Len(t, pageCommands(t, replicasPage), 6)
	assert.NotEmpty(t, blockCommands(t, firstPage, initWithoutBucket))
}

func (t *trial) setUpAsThePageSays() { t.typeCommands(pageCommands(t.TB, firstPage)) }

// typeCommands types a page's commands, with nothing replaced but the store, its keys, the tokens and the copy of the identity.
func (t *trial) typeCommands(lines []line) {
	began := time.Now()
	exports := map[string]string{}
	var tokens []string
	for _, l := range lines {
		if keysInPage.MatchString(l.command) {
			if t.site.OtherKeys != "" {
				l.host = "" // only the keys of S3 travel with a token
			}
			exports[l.host] = "export " + t.site.StoreKeys() + "; "
			continue
		}
		command := t.withCopy(storeInPage.ReplaceAllLiteralString(l.command, t.site.StoreURL()))
		if strings.Contains(command, " TOKEN") {
			require.NotEmpty(t, tokens, "no token was printed for %s", l.host)
			command, tokens = strings.Replace(command, "TOKEN", tokens[0], 1), tokens[1:]
		}
		setsUp := strings.HasPrefix(command, "failoverd init") || strings.HasPrefix(command, "failoverd enroll")
		if setsUp {
			command += t.addressFlag(t.site.Host(l.host))
		}
		if setsUp && t.past != nil {
			t.cureAsPrinted(t.site.Host(l.host), exports[""]+exports[l.host]+command)
		}
		started := time.Now()
		said := t.typeIn(t.site.Host(l.host), exports[""]+exports[l.host]+command)
		t.Logf("%s# %s  (%s)\n%s", l.host, l.command, time.Since(started).Round(100*time.Millisecond), said)
		tokens = append(tokens, tokensIn(said)...)
		assert.NotContains(t, said, "AGE-SECRET-KEY")
	}
	t.shareOperator(t.db(1))
	t.awaitHealthy()
	t.setUp = fmt.Sprintf("%d commands, no edited file, protected after %s", len(lines), time.Since(began).Round(time.Second))
}

const (
	showCopy = "failoverd backup identity shop"
	// modeAuto is the first mode auto of a site whose identity no later step needs.
	modeAuto = "cat /etc/failoverd/identity.txt | failoverd mode shop auto --yes --identity -"
	safeCopy = "/mnt/safe/identity.txt"
)

// keepIdentity puts a copy of the backups' identity into a safe that outlives the hosts.
func (t *trial) keepIdentity() {
	t.run(t.db(1), "mkdir -p /mnt/safe; cp /etc/failoverd/identity.txt "+safeCopy)
}

// withCopy fills in the COPY of a page's command. An earlier release, from which a scenario upgrades, is shown the copy as it wants.
func (t *trial) withCopy(command string) string {
	bare, takesCopy := strings.CutSuffix(command, " --identity COPY")
	if !takesCopy {
		return command
	}
	if strings.Contains(t.run(t.db(1), "failoverd mode --help"), "--identity") {
		t.keepIdentity()
		return bare + " --identity " + safeCopy
	}
	t.keepIdentity()
	t.run(t.db(1), showCopy+" "+safeCopy)
	return bare
}

func (t *trial) addressFlag(h *Host) string {
	if !t.byName {
		return ""
	}
	return " --address " + h.DNSName()
}

func tokensIn(said string) (tokens []string) {
	for _, match := range printedToken.FindAllStringSubmatch(said, -1) {
		tokens = append(tokens, match[1])
	}
	return tokens
}

// typeIn runs a command at a terminal, and answers y to its questions.
func (t *trial) typeIn(h *Host, command string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	cmd := h.Command(ctx, "script --quiet --return --command '"+strings.ReplaceAll(command, "'", `'\''`)+"' /dev/null")
	keyboard, err := cmd.StdinPipe()
	require.NoError(t, err)
	screen := &terminal{keyboard: keyboard}
	cmd.Stdout, cmd.Stderr = screen, screen
	err = cmd.Run()
	said := regexp.MustCompile("\x1b\\[[0-9;?]*[a-zA-Z]|\r").ReplaceAllString(screen.shown.String(), "")
	require.NoError(t, err, "%s# %s\n%s", h.Name, command, said)
	return said
}

// terminal is a person who reads the screen and agrees.
type terminal struct {
	shown    bytes.Buffer
	keyboard io.Writer
	answered int
}

func (s *terminal) Write(text []byte) (int, error) {
	s.shown.Write(text)
	for ; s.answered < bytes.Count(s.shown.Bytes(), []byte("[y/N]")); s.answered++ {
		if _, err := io.WriteString(s.keyboard, "y\n"); err != nil {
			return 0, err
		}
	}
	return len(text), nil
}

// shareOperator lets the tests ask from every host, for the one that ran init will be down at times.
func (t *trial) shareOperator(first *Host) {
	endpoints := "$DB1:7480,$DB2:7480,$DB3:7480"
	if t.byName {
		endpoints = strings.NewReplacer("$DB", "db", ":", domain+":").Replace(endpoints)
	}
	t.run(first, `mkdir -p /mnt/files; cd /mnt/files; cp /etc/failoverd/ca.{crt,key} .
		failoverd tls cert --role operator --name alice
		echo "export FAILOVERD_ENDPOINTS=`+endpoints+`" \
			FAILOVERD_CA=$PWD/ca.crt FAILOVERD_CERT=$PWD/alice.crt FAILOVERD_KEY=$PWD/alice.key >/mnt/operator.env`)
}

// gettingStarted checks what the page promises: a backup, and an application that follows the master.
func gettingStarted(t *trial) {
	if t.setUp != "" {
		t.note("%s", t.setUp)
	}
	t.await("a backup in the store", func() error {
		_, err := t.try(t.desk(), "failoverd backup ls shop -o json | jq -e 'length > 0'")
		return err
	})
	t.run(t.desk(), "failoverd doctor shop")
	if t.setUp != "" {
		assert.Equal(t, topology.DefaultPolicy(), t.product().Policy)
		t.awaitScript(t.desk(), `test "$(`+plainClient+` -e 'SELECT COUNT(*) FROM failoverd.heartbeat')" = 3`)
		t.awaitAt(t.desk(), "the first comparison", func(p api.Product) bool { return p.Verification != nil })
		t.Logf("the first comparison: %+v", t.product().Verification)
		// Tables that a neighbour replaces meanwhile are unknown. killInheritedMaster compares again, without neighbours.
		assert.Contains(t, []journal.Equality{journal.DataEqual, journal.DataUnknown}, t.product().Verification.Result)
		t.assertDoctorKnowsNothingNew()
		t.run(t.desk(), "grep ^drill: /etc/failoverd/dump.yaml; systemctl is-enabled $UNIT; failoverd follow --probe")
		t.assertCommandsNeedNoFlags(t.site.Hosts...)
		t.assertClientIsNamed(t.db(3))
	}

	t.run(t.desk(), `mkdir -p /srv/shop; cat >/srv/shop/index.php <<'END'
<?php
[$user, $password] = ['shop', 'Shop-secret-1'];
`+codeBlock(t.TB, firstPage, "php", "$db = ")+`
$db->exec('CREATE TABLE IF NOT EXISTS visits (id SERIAL PRIMARY KEY)');
$db->exec('INSERT INTO visits VALUES ()');
echo $db->query('SELECT @@hostname')->fetchColumn();
END`)
	t.servePHP("8080", "/srv/shop")
	const visit = "curl --silent --show-error --fail-with-body http://localhost:8080/"
	promotions := []promote.Kind{promote.Switchover}
	if t.past != nil {
		assert.Equal(t, "db1", t.run(t.desk(), visit))
		t.killInheritedMaster()
		promotions = []promote.Kind{promote.Failover, promote.Switchover}
	}
	first := t.master()
	assert.Equal(t, first.Name, t.run(t.desk(), visit))
	t.switchover()
	assert.NotEqual(t, first, t.master())
	assert.Equal(t, t.master().Name, t.run(t.desk(), visit))
	t.assertPromotions(promotions...)
}
