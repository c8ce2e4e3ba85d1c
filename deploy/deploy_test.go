package deploy

import (
	"bufio"
	"context"
	"encoding/json"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/cluster"
	"github.com/failoverd/failoverd/internal/follow"
	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/inventory"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/doctor"
	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/internal/test/objecttest"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	require.NoError(t, err)
	return string(text)
}

func TestExampleWatcherConfigIsValid(t *testing.T) {
	c, err := config.Load("watcher.yaml")
	require.NoError(t, err)
	assert.Len(t, c.Watchers, 3)
}

func TestExampleDumpConfigIsValid(t *testing.T) {
	c, err := config.LoadDump("dump.yaml")
	require.NoError(t, err)
	assert.Equal(t, config.DefaultEvery, c.Every, "what the example says is the default")
	assert.Equal(t, config.DefaultWorkers, c.Workers)
	assert.Equal(t, config.Ship{Every: config.DefaultShipEvery, Bytes: config.DefaultShipBytes}, c.Ship)
	assert.Equal(t, config.DefaultScrub, c.Scrub.Every)
	locked := filepath.Join(t.TempDir(), "dump.yaml")
	require.NoError(t, os.WriteFile(locked, []byte(strings.Replace(read(t, "dump.yaml"), "# objectLock:", "objectLock:", 1)), 0o600))
	with, err := config.LoadDump(locked)
	require.NoError(t, err, "the comment is good as well")
	assert.Equal(t, config.ObjectLock{Mode: "compliance", Days: 30}, with.Stores[0].ObjectLock)
	unit := read(t, "failoverd-dump.service")
	secrets := []config.Secret{c.MySQL.Password}
	for _, s := range c.Stores {
		if s.S3.AccessKey.Given() {
			secrets = append(secrets, s.S3.AccessKey, s.S3.SecretKey)
		}
	}
	for _, s := range secrets {
		loads(t, unit, s)
	}
	state := regexp.MustCompile(`(?m)^StateDirectory=(.+)$`).FindStringSubmatch(unit)
	require.NotNil(t, state)
	t.Setenv("STATE_DIRECTORY", "")
	assert.Equal(t, "/var/lib/"+state[1], config.DumpStateDir())
	assert.Equal(t, "file://"+config.DumpStateDir()+"/copies", c.Stores[1].URL, "what is written is in the state directory")
	products, err := inventory.Parse("products.yaml", []byte(read(t, "products.yaml")))
	require.NoError(t, err)
	shop := products[slices.IndexFunc(products, func(p topology.Chain) bool { return p.Product == c.Product })]
	server, known := shop.Server(c.Server.Name)
	require.True(t, known)
	assert.Equal(t, topology.Dump, server.Seat)
	watcher, err := config.Load("watcher.yaml")
	require.NoError(t, err)
	for i, w := range watcher.Watchers {
		assert.Equal(t, w.API, c.Watchers.Endpoints[i])
	}
}

// loads says that the unit has a secret from where a command finds it that somebody runs by hand.
func loads(t *testing.T, unit string, s config.Secret) {
	t.Helper()
	require.NotEmpty(t, s.Credential)
	assert.Contains(t, unit, "\nLoadCredential="+s.Credential+":/etc/failoverd/secrets/"+s.Credential+"\n")
}

func TestSystemdUnitLoadsEveryWatcherCredential(t *testing.T) {
	c, err := config.Load("watcher.yaml")
	require.NoError(t, err)
	unit := read(t, "failoverd-watcher.service")
	for _, s := range []config.Secret{c.MySQL.Probe.Password, c.MySQL.Control.Password, c.MySQL.Replication.Password, c.S3.AccessKey,
		c.S3.SecretKey} {
		loads(t, unit, s)
	}
	assert.Contains(t, unit, "\nStateDirectory="+filepath.Base(c.Data)+"\n")
	assert.Equal(t, "/var/lib", filepath.Dir(c.Data))
}

// TestSystemdUnitRestartsAWatcherAfterAWatchdogExit holds the unit against the bounds in the program: the process ends by its
// own decision first, by systemd's only when it can no longer take one.
func TestSystemdUnitRestartsAWatcherAfterAWatchdogExit(t *testing.T) {
	unit := read(t, "failoverd-watcher.service")
	for _, line := range []string{"Type=notify", "NotifyAccess=main", "Restart=always", "StartLimitIntervalSec=0"} {
		assert.Contains(t, unit, "\n"+line+"\n")
	}
	limit := regexp.MustCompile(`(?m)^WatchdogSec=(.+)$`).FindStringSubmatch(unit)
	require.NotNil(t, limit)
	watchdog, err := time.ParseDuration(limit[1])
	require.NoError(t, err)
	assert.GreaterOrEqual(t, watchdog, 2*cluster.DefaultTiming().Hopeless)
}

func TestExampleInventoryIsValid(t *testing.T) {
	chains, err := inventory.Parse("products.yaml", []byte(read(t, "products.yaml")))
	require.NoError(t, err)
	require.Len(t, chains, 4)
	assert.Equal(t, "orders", chains[0].Product)
	assert.Equal(t, []topology.Seat{topology.Candidate, topology.Slave}, chains[0].Policy.Ackers)
	assert.False(t, chains[0].Policy.PurgeLogs)
	assert.Equal(t, "search", chains[1].Product)
	assert.Equal(t, topology.Async, chains[1].Policy.Durability)
	assert.Equal(t, "shop", chains[2].Product)
	assert.Equal(t, topology.DefaultPolicy(), chains[2].Policy)
	assert.Len(t, chains[2].Servers, 4)
	assert.Equal(t, topology.Duration(30*time.Second), chains[3].Policy.AloneAfter)
}

func TestExampleFollowerConfigRendersItsTemplate(t *testing.T) {
	cfg, err := follow.Load("follow.yaml")
	require.NoError(t, err)
	require.Len(t, cfg.Targets, 1)
	unit := read(t, "failoverd-follow.service")
	assert.Contains(t, unit, "\nReadWritePaths=-"+filepath.Dir(cfg.Targets[0].Path)+"\n")
	assert.Contains(t, unit, "\nStateDirectory="+filepath.Base(cfg.CacheDir)+"\n")
	assert.Regexp(t, `(?m)^CapabilityBoundingSet=.*\bCAP_NET_BIND_SERVICE\b`, unit, "\"nginx -t\" fails without it: it binds port 80")

	key, err := publish.GenerateKey()
	require.NoError(t, err)
	db1 := publish.Server{Host: "10.0.0.21", Port: 3306, Zone: "a"}
	db2 := publish.Server{Host: "10.0.1.21", Port: 3306, Zone: "b"}
	head, err := publish.Render(nil, publish.Input{Zones: []string{"a", "b"}, Products: map[string]publish.Product{
		"shop": {Epoch: 7, State: "healthy", Writer: &db1, Readers: []publish.Server{db1, db2}, Protected: true},
	}}, key, time.Now())
	require.NoError(t, err)
	store := objecttest.NewMemory()
	_, err = store.Put(t.Context(), publish.HeadKey, head.Bytes, object.Always)
	require.NoError(t, err)

	dir := t.TempDir()
	cfg.Store, cfg.Endpoints, cfg.PublicKeys, cfg.TLS = store, nil, nil, follow.TLS{}
	cfg.Trust, cfg.CacheDir = publish.Trust{key.Public()}, filepath.Join(dir, "cache")
	target := &cfg.Targets[0]
	target.Template, target.Path = filepath.Base(target.Template), filepath.Join(dir, "db.json")
	target.Check, target.Reload = "", "" // jq and the shop's service are not ours
	require.NoError(t, follow.RunOnce(t.Context(), cfg, hclog.NewNullLogger()))

	var rendered struct {
		Epoch                uint64
		Writer               string
		Readers, ReadersHere []string
	}
	require.NoError(t, json.Unmarshal([]byte(read(t, target.Path)), &rendered))
	assert.Equal(t, uint64(7), rendered.Epoch)
	assert.Equal(t, "10.0.0.21:3306", rendered.Writer)
	assert.Equal(t, []string{"10.0.0.21:3306", "10.0.1.21:3306"}, rendered.Readers)
	assert.Equal(t, []string{"10.0.0.21:3306"}, rendered.ReadersHere)
}

// settings reads my.cnf; of an option that is given twice, the last.
func settings(t *testing.T) map[string]string {
	t.Helper()
	out := map[string]string{}
	lines := bufio.NewScanner(strings.NewReader(read(t, "my.cnf")))
	for lines.Scan() {
		name, value, isSetting := strings.Cut(lines.Text(), "=")
		if isSetting && !strings.HasPrefix(name, "#") {
			out[strings.TrimPrefix(strings.TrimSpace(name), "loose_")] = strings.TrimSpace(value)
		}
	}
	return out
}

var (
	lineForFile  = regexp.MustCompile(`^my\.cnf: (\w+) = ([^<\s,]+)`)
	lineForRoot  = regexp.MustCompile(`^SET PERSIST(?:_ONLY)? (\w+) = ([^<\s]+)$`)
	ownOfServers = []string{"server_id", "report_host", "bind_address"}
)

// TestExampleMyCnfMeetsTheRequirements holds my.cnf against what doctor would
// have one do.
func TestExampleMyCnfMeetsTheRequirements(t *testing.T) {
	given := settings(t)
	held := 0
	for _, r := range topology.Requirements {
		m := lineForFile.FindStringSubmatch(r.Mend)
		if m == nil {
			m = lineForRoot.FindStringSubmatch(r.Mend)
		}
		if m == nil || r.Name == "sync-relay-log" {
			continue // of the links, an own plugin, or demanded by a policy alone
		}
		held++
		assert.Equal(t, m[2], given[m[1]], "%s: %s", r.Name, r.Mend)
	}
	assert.GreaterOrEqual(t, held, 14, "the requirements' mends are read")
	for _, name := range ownOfServers {
		assert.NotEmpty(t, given[name])
	}
	text := read(t, "my.cnf")
	for _, r := range topology.Requirements {
		if _, plugin, ok := strings.Cut(r.Mend, "INSTALL PLUGIN "); ok {
			name, library, _ := strings.Cut(plugin, " SONAME ")
			assert.Contains(t, text, "\nplugin_load_add = "+name+"="+strings.Trim(library, "'")+"\n", r.Name)
		}
	}
}

// TestMySQLStartsWithTheExampleMyCnf has a real server read every line of my.cnf.
func TestMySQLStartsWithTheExampleMyCnf(t *testing.T) {
	if testing.Short() {
		t.Skip("needs a real MySQL server")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	var lines []string
	for line := range strings.Lines(read(t, "my.cnf")) {
		if name, _, ok := strings.Cut(line, "="); ok && !strings.HasPrefix(line, "#") && !slices.Contains(ownOfServers, strings.TrimSpace(name)) {
			lines = append(lines, strings.TrimSpace(line))
		}
	}
	chain := mysqltest.NewChain(t,
		testenv.Options{Bare: true, Config: lines, Servers: []testenv.ServerSpec{{Name: "a", Seat: testenv.Master}}})
	server := chain.Server("a")
	// The accounts of the test servers lack these, as those of an upgraded site do.
	require.NoError(t, server.ExecAll(ctx, "SET GLOBAL super_read_only = OFF", "GRANT SESSION_VARIABLES_ADMIN ON *.* TO probe",
		"GRANT PERSIST_RO_VARIABLES_ADMIN ON *.* TO control", "SET GLOBAL super_read_only = ON"))
	account := func(a testenv.Account) mysql.Account { return mysql.Account{User: a.User, Password: a.Password} }
	examination := doctor.Examine(ctx, topology.Server{Name: "a", Host: server.Host, Port: server.Port}, mysql.Credentials{
		Probe: account(testenv.Accounts.Probe), Control: account(testenv.Accounts.Control),
		Replication: mysql.Replication{Account: account(testenv.Accounts.Replication)},
	})
	levels := map[string]doctor.Level{}
	for _, f := range examination.Findings {
		levels[f.Requirement] = f.Level
		if f.Requirement != "report-host" { // its own
			assert.Equal(t, doctor.OK, f.Level, "%s: %s", f.Requirement, f.Found)
		}
	}
	for _, r := range topology.Requirements {
		if r.Bars|r.Weakens != 0 {
			assert.Contains(t, levels, r.Name, "what was examined: %v", slices.Sorted(maps.Keys(levels)))
		}
	}
}

// TestSystemdAcceptsTheUnitFiles has systemd read the units, where it is.
func TestSystemdAcceptsTheUnitFiles(t *testing.T) {
	analyze, err := exec.LookPath("systemd-analyze")
	if err != nil {
		t.Skip("no systemd-analyze here")
	}
	dir := t.TempDir()
	for _, unit := range []string{"failoverd-watcher.service", "failoverd-follow.service", "failoverd-dump.service",
		"failoverd-guard.service"} {
		// The program is not installed here, nor are its manual pages.
		text := strings.ReplaceAll(read(t, unit), "\nExecStart=failoverd ", "\nExecStart=/bin/true ")
		text = regexp.MustCompile(`(?m)^Documentation=.*\n`).ReplaceAllString(text, "")
		require.NoError(t, os.WriteFile(filepath.Join(dir, unit), []byte(text), 0o644))
	}
	// A unit such as that of Debian's package, for its drop-in.
	require.NoError(t, os.MkdirAll(filepath.Join(dir, "failoverd-mysql.service.d"), 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "failoverd-mysql.service"),
		[]byte("[Service]\nType=notify\nUser=mysql\nExecStart=/bin/true\nTimeoutSec=infinity\n"), 0o644))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "failoverd-mysql.service.d", "failoverd-stop.conf"),
		[]byte(read(t, "mysqld-stop.conf")), 0o644))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "failoverd-mysql.service.d", "failoverd-rewind.conf"),
		[]byte(read(t, "mysqld-rewind.conf")), 0o644))
	out, err := exec.Command(analyze, "verify", filepath.Join(dir, "failoverd-watcher.service"), filepath.Join(dir,
		"failoverd-follow.service"), filepath.Join(dir, "failoverd-dump.service"), filepath.Join(dir, "failoverd-guard.service"),
		filepath.Join(dir, "failoverd-mysql.service")).CombinedOutput()
	said := string(out)
	for line := range strings.Lines(said) { // of our units, not of the machine's
		assert.False(t, strings.Contains(line, "failoverd-"), line)
	}
	if err != nil {
		t.Logf("systemd-analyze: %v: %s", err, said)
	}
}
