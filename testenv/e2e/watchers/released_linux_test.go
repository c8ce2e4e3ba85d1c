package watchers

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/test/released"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
)

// TestWatchersStartOnDataOfAnEarlierRelease starts three watchers on what three released ones stored. Their journal names
// addresses, of watchers and of MySQL servers, so all happens in a network that is empty but for them. Under
// "make test-long", one and then two of the three are released ones.
func TestWatchersStartOnDataOfAnEarlierRelease(t *testing.T) {
	if !isApart(t) {
		return
	}
	current := e2e.RaceProgram(t)
	t.Run("new ones", func(t *testing.T) { goOnFromReleasedData(t, current, current, current) })
	if testenv.IsLong() {
		old := e2e.ReleasedProgram(t, released.Last)
		t.Run("one released", func(t *testing.T) { goOnFromReleasedData(t, old, current, current) })
		t.Run("two released", func(t *testing.T) { goOnFromReleasedData(t, old, old, current) })
	}
}

// TestAPIResponsesAreUnchangedOnDataFromTheSecondRelease starts three watchers on that release's data. Two of them have a Raft snapshot.
func TestAPIResponsesAreUnchangedOnDataFromTheSecondRelease(t *testing.T) {
	assertSameAnswers(t, released.Second, 5)
}

// The journal of that release has hosts, products' passwords and a delayed replica.
func TestAPIResponsesAreUnchangedOnDataFromTheFourthRelease(t *testing.T) {
	assertSameAnswers(t, released.Fourth, 9)
}

// The journal of that release has receivers, acknowledgements and web tokens.
func TestAPIResponsesAreUnchangedOnDataFromTheFifthRelease(t *testing.T) {
	assertSameAnswers(t, released.Fifth, 9, func(s *succession) {
		s.assertKept("expect/receivers.json", s.cli("notify", "ls", "-o", "json"))
		s.assertKept("expect/revoked.json", s.cli("tls", "revoked", "-o", "json"))
		s.assertKept("expect/hosts.json", s.cli("host", "ls", "-o", "json"))
		assert.Contains(t, s.cli("status", "wiki", "-o", "json"), "2126-12-09T13:07:09Z", "the acknowledgement of its pause")
	})
}

// The journal of that release has an e-mail receiver, a doubted crash, and an unfinished comparison.
func TestAPIResponsesAreUnchangedOnDataFromTheSixthRelease(t *testing.T) {
	assertSameAnswers(t, released.Sixth, 12, func(s *succession) {
		s.assertKept("expect/receivers.json", s.cli("notify", "ls", "-o", "json"))
	})
}

// The history of that release has an undo, a purge of recent logs and a kill.
func TestAPIResponsesAreUnchangedOnDataFromTheSeventhRelease(t *testing.T) {
	assertSameAnswers(t, released.Seventh, 8)
}

// The journal of that release has pins, settings, a shown copy of the backups' key, and a candidate that skips its syncs.
func TestAPIResponsesAreUnchangedOnDataFromTheEighthRelease(t *testing.T) {
	assertSameAnswers(t, released.Eighth, 1)
}

func TestSitesKeepTheirRolesOnDataFromTheFifthRelease(t *testing.T) {
	assertSameSites(t, released.Fifth)
}

// One site of that release is in an exercise.
func TestSitesKeepTheirRolesOnDataFromTheSixthRelease(t *testing.T) {
	assertSameSites(t, released.Sixth)
}

func assertSameSites(t *testing.T, release released.Release) {
	if !isApart(t) {
		return
	}
	for site, host := range map[string]string{"sites/us": "127.30.2.11", "sites/eu": "127.30.3.11"} {
		s := unpack(t, release, site)
		s.start(e2e.RaceProgram(t), "w", host)
		s.awaitLeader()
		p := s.status().Products[0]
		s.assertKept(site+"/expect.json", string(e2e.Must(json.Marshal(struct {
			*summary.Site
			Epoch uint64        `json:"epoch"`
			Mode  topology.Mode `json:"mode"`
		}{p.Site, p.Epoch, p.Mode}))))
	}
}

var (
	// initialApplyLag matches the key that an upgrade removes, in YAML and in JSON.
	initialApplyLag = regexp.MustCompile(`(?m)^ +maxApplyLag: 2s\n|"maxApplyLag": ?"2s",`)
	// onByDefault matches the keys that the releases printed where they were on, and that are now printed where they are off. The status
	// has their values.
	onByDefault = regexp.MustCompile(`(?m)^ +(writeProbe|verifyEvery|purgeLogs|warmCandidate): .*\n`)
)

// assertSameAnswers holds the answers of three watchers against those that the release gave. version is that of its published config.
func assertSameAnswers(t *testing.T, release released.Release, version uint64, further ...func(*succession)) {
	if !isApart(t) {
		return
	}
	current := e2e.RaceProgram(t)
	s := succeed(t, release, current, current, current)
	s.assertKept("expect/status.json", s.cli("status", "-o", "json"))
	for _, check := range further {
		check(s)
	}
	was := s.decode(s.read("expect/history.json")).([]any)
	is := s.decode(s.cli("history", "--number", "500", "-o", "json")).([]any)
	require.GreaterOrEqual(t, len(is), len(was))
	assert.Empty(t, released.Lost("history", was, is[:len(was)]))
	printed := initialApplyLag.ReplaceAllString(s.read("expect/inventory.yaml"), "")
	assert.Equal(t, onByDefault.ReplaceAllString(printed, ""), onByDefault.ReplaceAllString(s.cli("inventory"), ""))

	inventory := s.cli("inventory")
	replica := regexp.MustCompile(`zone: ([ab], seat: slave|db3, seat: dump)`).FindString(inventory)
	require.NotEmpty(t, replica, "no server to move in\n%s", inventory)
	_, seat, _ := strings.Cut(replica, ",")
	changed := strings.Replace(inventory, replica, "zone: d,"+seat, 1)
	require.NoError(t, os.WriteFile(s.in("products.yaml"), []byte(changed), 0o600))
	s.cli("apply", "--file", s.in("products.yaml"), "--yes")
	assert.Eventually(t, func() bool { return s.status().Head.StoredVersion > version }, e2e.Timeout, 50*time.Millisecond,
		"no next version")
}

// succession is watchers on what released ones stored, in the directory home below dir.
type succession struct {
	t         *testing.T
	dir, home string
	watchers  []*testenv.Program
	endpoints []string
}

func (s *succession) in(name string) string { return filepath.Join(s.dir, s.home, name) }

func (s *succession) read(name string) string {
	return string(e2e.Must(os.ReadFile(filepath.Join(s.dir, name))))
}

func (s *succession) decode(text string) (value any) {
	require.NoError(s.t, json.Unmarshal([]byte(text), &value))
	return value
}

// assertKept checks that an answer has every member of the release's file.
func (s *succession) assertKept(file, answer string) {
	s.t.Helper()
	assert.Empty(s.t, released.Lost(file, s.decode(initialApplyLag.ReplaceAllString(s.read(file), "")), s.decode(answer)))
}

// cli is what a command of an operator says.
func (s *succession) cli(args ...string) string {
	s.t.Helper()
	code, out, errs := s.try(args...)
	require.Zero(s.t, code, "failoverd %v: %s", args, errs)
	return out
}

func (s *succession) try(args ...string) (code int, said, errors string) {
	return e2e.CLI{Env: []string{"FAILOVERD_ENDPOINTS=" + strings.Join(s.endpoints, ","),
		"FAILOVERD_CA=" + s.in("ca.crt"), "FAILOVERD_CERT=" + s.in("op.crt"), "FAILOVERD_KEY=" + s.in("op.key")}}.Run(s.t, args...)
}

func (s *succession) status() (status api.Status) {
	s.t.Helper()
	require.NoError(s.t, json.Unmarshal([]byte(s.cli("status", "-o", "json")), &status))
	return status
}

func succeed(t *testing.T, release released.Release, programs ...string) *succession {
	s := unpack(t, release, "watchers")
	for i, program := range programs {
		s.start(program, fmt.Sprintf("w%d", i+1), fmt.Sprintf("127.30.0.%d", 11+i))
	}
	s.awaitLeader()
	return s
}

// unpack adds an authority and passwords to the release's data.
func unpack(t *testing.T, release released.Release, home string) *succession {
	s := &succession{t: t, dir: t.TempDir(), home: home}
	require.NoError(t, release.Unpack(s.dir))
	s.cli("tls", "ca", "--dir", s.in(""))
	s.cli("tls", "issuer", "--dir", s.in(""))
	s.cli("tls", "cert", "--dir", s.in(""), "--role", "operator", "--name", "op")
	for _, secret := range []string{"probe", "control", "replication", "dump", "pw"} {
		require.NoError(t, os.WriteFile(s.in(secret), []byte("secret"), 0o600))
	}
	return s
}

func (s *succession) start(program, name, host string) {
	t := s.t
	s.cli("tls", "cert", "--dir", s.in(""), "--role", "watcher", "--name", name, "--host", host)
	text := strings.ReplaceAll(s.read(s.home+"/"+name+".yaml"), "/STORE", s.in("store"))
	if program == e2e.RaceProgram(t) {
		text = strings.Replace(text, "api: {", "api: {checks: "+host+":25482, ", 1)
	}
	require.NoError(t, os.WriteFile(s.in(name+".yaml"), []byte(text), 0o600))
	p := e2e.Must(testenv.StartProgram(name, s.in(name+".log"), program, "serve", "--config", s.in(name+".yaml")))
	s.watchers, s.endpoints = append(s.watchers, p), append(s.endpoints, host+":25480")
	t.Cleanup(func() {
		assert.NoError(t, p.Stop(e2e.Timeout))
		if t.Failed() {
			t.Logf("%s:\n%s", name, p.Output())
		}
	})
}

// awaitLeader outlasts a command's patience with watchers that do not listen yet.
func (s *succession) awaitLeader() {
	require.EventuallyWithT(s.t, func(c *assert.CollectT) {
		var status api.Status
		_, out, errs := s.try("status", "-o", "json")
		require.NoError(c, json.Unmarshal([]byte(out), &status), errs)
		assert.True(c, status.Leads)
	}, e2e.Timeout, 50*time.Millisecond, "nobody leads")
}

func goOnFromReleasedData(t *testing.T, programs ...string) {
	s := succeed(t, released.First, programs...)
	cli, status := s.cli, s.status
	snapshot, err := os.ReadFile(filepath.Join(s.dir, "journal.json"))
	require.NoError(t, err)
	was, err := journal.Decode(snapshot)
	require.NoError(t, err)
	is, chain := status(), was.Products["shop"].Chain
	require.Len(t, is.Products, 1)
	assert.Equal(t, chain.Epoch, is.Products[0].Epoch)
	assert.Equal(t, chain.Ackers, is.Products[0].Ackers)
	assert.Equal(t, was.Head.Version, is.Head.Version)
	inventory := cli("inventory")
	for _, server := range chain.Servers {
		assert.Contains(t, inventory, "name: "+server.Name+",")
	}
	var history []journal.Entry
	require.NoError(t, json.Unmarshal([]byte(cli("history", "--number", "500", "-o", "json")), &history))
	known := map[uint64]string{}
	for _, e := range history {
		known[e.ID] = e.What + " " + e.Outcome
	}
	for _, e := range was.History {
		assert.Equal(t, e.What+" "+e.Outcome, known[e.ID], "entry %d", e.ID)
	}

	changed := strings.Replace(inventory, "seat: slave}", "seat: slave, zone: b}", 1)
	require.NotEqual(t, inventory, changed)
	require.NoError(t, os.WriteFile(s.in("products.yaml"), []byte(changed), 0o600))
	cli("apply", "--file", s.in("products.yaml"), "--yes")
	assert.Eventually(t, func() bool { return status().Head.StoredVersion == was.Head.Version+1 }, e2e.Timeout, 50*time.Millisecond,
		"no next version")
}

// By the manual, root runs it, and the service goes on with the data.
func TestQuorumRecoveryAsRootKeepsDataOwnedByTheServiceUser(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give files away")
	}
	if !isApart(t) { // the other watchers' addresses are tried
		return
	}
	s := &succession{t: t, dir: t.TempDir(), home: "watchers"}
	require.NoError(t, released.First.Unpack(s.dir))
	const service = 12345
	each := func(do func(path string, entry fs.DirEntry)) {
		require.NoError(t, filepath.WalkDir(s.in("w1"), func(path string, entry fs.DirEntry, err error) error {
			require.NoError(t, err)
			do(path, entry)
			return nil
		}))
	}
	each(func(path string, _ fs.DirEntry) { require.NoError(t, os.Chown(path, service, service)) })
	assert.Contains(t, s.cli("watchers", "recover", "--config", s.in("w1.yaml"), "--yes"), "w1 is the only watcher now")
	each(func(path string, entry fs.DirEntry) {
		info, err := entry.Info()
		require.NoError(t, err)
		assert.EqualValues(t, service, info.Sys().(*syscall.Stat_t).Uid, path)
	})
}
