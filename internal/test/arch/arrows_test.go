package arch

import (
	"go/ast"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// arrows says which packages of ours a package may import, its tests aside. A
// package that is not here may not exist, so that a new one is thought about.
var arrows = map[string][]string{
	"topology/gtidset":      {},
	"topology/mysqlversion": {},

	"topology":       {},
	"promote":        {"topology"},
	"promote/reach":  {"topology", "promote"},
	"watcher/probe":  {"topology"},
	"watcher/views":  {"topology"},
	"journal":        {"topology", "promote"},
	"object":         {},
	"publish":        {"object"},
	"mysql/errant":   {"pki/agekey", "topology", "object", "host/printable", "mysql/sqltext", "mysql/event"},
	"host/textfile":  {},
	"host/duration":  {},
	"host/printable": {},
	"host/yamlfile":  {"host/duration", "host/printable", "host/textfile"},
	"host/retry":     {},
	"host/cause":     {},
	"host/dial":      {},
	"host/memo":      {},
	"trend":          {"topology"},
	"host/stall":     {},
	"host/owned":     {},
	"host/endpoints": {"host/textfile"},
	"host/systemd":   {},
	"host/socket":    {},
	"mysql/sqltext":  {},
	"mysql/event":    {"mysql/sqltext"},
	"host/process":   {},
	"follow": {"publish", "object", "host/endpoints", "host/textfile", "host/process", "host/config", "follow/source", "follow/wire",
		"host/yamlfile", "host/systemd",
		"follow/answer", "follow/consul", "follow/proxysql", "follow/rfc2136", "follow/route53", "follow/haproxy", "follow/proxy"},
	"watcher/hook":    {"topology", "promote", "journal", "host/process"},
	"notify":          {"topology", "journal", "api", "host/config", "notify/incident"},
	"notify/incident": {"topology", "promote", "journal", "summary"},
	"summary":         {"topology", "promote", "journal", "api/console", "backup/wire", "follow/wire", "witness"},
	"witness":         {"topology", "follow/wire"},
	// Copies of whole servers: how they are made, and when.
	"snapshot":         {"pki/agekey", "topology", "object", "mysql/sqltext"},
	"snapshot/sketch":  {},
	"snapshot/take":    {"topology", "object", "snapshot", "mysql/sqltext", "snapshot/sketch", "snapshot/cascade"},
	"snapshot/binlog":  {"topology", "object", "snapshot"},
	"snapshot/restore": {"topology", "object", "snapshot", "snapshot/binlog", "mysql/sqltext", "snapshot/cascade"},
	"backup":           {"topology", "object", "snapshot", "snapshot/take", "snapshot/binlog", "snapshot/restore", "backup/wire"},
	"snapshot/search":  {"snapshot", "snapshot/cascade", "mysql/sqltext"},
	"snapshot/cascade": {"snapshot", "mysql/sqltext"},
	"backup/wire":      {"topology"},
	"follow/source":    {"publish", "object", "follow/wire"},
	"follow/wire":      {},
	"follow/answer":    {"publish", "host/socket", "mysql/sqltext"},
	"follow/proxy":     {"publish", "host/socket", "mysql/sqltext", "follow/wire"},
	// What a follower keeps up to date beside files: each knows one program.
	"follow/consul":   {"publish", "host/config", "host/textfile", "follow/record"},
	"follow/proxysql": {"publish", "host/config", "follow/record", "follow/wire"},
	"follow/record":   {"publish"},
	"follow/rfc2136":  {"publish", "host/config", "follow/record"},
	"follow/route53":  {"publish", "follow/record"},
	"follow/haproxy":  {"publish", "follow/wire"},
	// The adapters. Each knows the interfaces that it fits and nothing of its siblings.
	"mysql":           {"topology", "mysql/conn", "mysql/errant", "mysql/event", "mysql/sqltext", "mysql/variables"},
	"mysql/conn":      {"topology", "mysql/sqltext"},
	"mysql/doctor":    {"topology", "mysql", "mysql/conn", "mysql/sqltext", "mysql/variables"},
	"object/s3":       {"object/remote", "object", "object/selftest"},
	"object/dir":      {"object", "host/owned"},
	"object/selftest": {"object"},
	"object/remote":   {"object"},
	"object/gcs":      {"object", "object/remote", "host/textfile"},
	"object/azure":    {"object", "object/remote"},
	"object/storeurl": {"object", "object/s3", "object/dir", "object/remote", "object/gcs", "object/azure", "host/textfile"},
	"mysql/gtidmode":  {"mysql/conn", "mysql/sqltext"},
	"mysql/local":     {"topology", "mysql/conn", "mysql/errant", "mysql/event", "mysql/sqltext", "mysql/variables"},
	// They read and write whole servers for copies of them.
	"mysql/variables": {"topology", "mysql/conn", "mysql/sqltext"},
	"backup/jsondoc":  {},
	"backup/dump": {"host/capacity", "snapshot", "mysql", "mysql/conn", "mysql/sqltext", "backup/jsondoc",
		"mysql/variables"},
	"backup/load": {"snapshot", "snapshot/binlog", "snapshot/restore", "mysql", "mysql/conn", "mysql/sqltext", "backup/jsondoc",
		"mysql/variables", "snapshot/cascade"},
	"backup/replace": {"snapshot", "snapshot/restore", "snapshot/cascade", "mysql", "mysql/conn", "backup/load", "mysql/sqltext",
		"mysql/variables"},
	"backup/changes": {"topology", "snapshot", "snapshot/take", "snapshot/binlog", "mysql", "mysql/conn", "backup/jsondoc",
		"mysql/variables", "mysql/sqltext", "mysql/event", "mysql/errant", "snapshot/cascade"},
	"backup/scratch": {"snapshot", "snapshot/binlog", "snapshot/restore", "mysql", "mysql/conn", "mysql/sqltext",
		"mysql/variables", "mysql/local", "deploy", "host/capacity", "host/owned", "pki", "topology"},
	"backup/undo": {"snapshot", "snapshot/binlog", "snapshot/cascade", "snapshot/search", "mysql", "backup/changes", "mysql/conn",
		"backup/describe", "backup/dump", "mysql/event", "backup/load", "mysql/sqltext", "host/retry", "host/capacity"},
	"mysql/purge":     {"topology", "mysql/conn", "mysql/sqltext"},
	"mysql/keyset":    {"verify", "mysql/sqltext"},
	"mysql/pool":      {"verify", "warmth", "mysql", "mysql/conn", "mysql/keyset", "mysql/sqltext"},
	"warmth":          {"journal", "topology"},
	"mysql/checksum":  {"verify", "mysql/keyset", "mysql", "mysql/conn", "mysql/sqltext"},
	"backup/describe": {"snapshot", "snapshot/binlog", "snapshot/search", "backup/changes", "mysql/sqltext", "mysql/event"},
	"cluster":         {"pki", "host/capacity", "host/stall"},

	"pki":           {"host/textfile"},
	"pki/agekey":    {"host/textfile"},
	"host/capacity": {},
	"host/config":   {"host/endpoints", "host/textfile", "host/yamlfile"},
	"inventory":     {"topology", "host/duration", "host/yamlfile"},
	"watcher":       {"topology", "api/console", "promote", "journal", "publish", "host/stall", "trend", "promote/reach", "watcher/probe"},
	"control": {"api", "api/console", "backup/wire", "control/hosts", "control/requests", "control/webservers", "follow/wire",
		"control/application", "control/binlogs", "control/past", "control/sessions", "control/settings", "warmth", "host/capacity",
		"host/config", "inventory", "journal", "pki", "promote", "publish", "summary", "topology", "trend", "verify"},
	"control/webservers":  {"api", "control/hosts", "control/requests", "follow/wire", "journal", "publish", "summary", "witness"},
	"control/application": {"control/requests", "control/webservers", "journal", "topology", "trend", "witness"},
	"control/hosts": {"api", "api/console", "backup/wire", "control/requests", "journal", "pki", "promote", "summary", "topology",
		"pki/agekey"},
	"control/past":     {"api", "control/past/minutedb", "control/requests", "journal", "witness"},
	"control/sessions": {"api", "control/requests", "host/memo", "journal", "topology"},
	"control/binlogs":  {"api", "api/console", "control/requests", "journal", "topology"},
	"control/settings": {"api", "control/requests", "journal", "mysql/variables", "promote", "topology"}, // for its table of variables
	"control/requests": {"api", "journal", "pki", "promote", "topology"},
	"verify":           {"topology", "journal", "mysql/sqltext"},
	"api": {"summary", "host/endpoints", "pki", "topology", "promote", "journal", "publish", "verify", "backup/wire",
		"follow/wire", "witness"},
	"api/server": {"api", "control", "control/webservers", "control/hosts", "control/requests", "metrics", "topology", "journal", "publish",
		"control/past", "pki", "watcher/views", "backup/wire", "follow/wire", "promote", "summary"},
	"metrics":       {"api", "topology", "promote", "journal", "summary", "follow/wire"},
	"rewind":        {"topology", "object", "mysql/errant", "api", "mysql/datadir", "mysql/event", "mysql/sqltext"},
	"guard":         {"topology", "api", "host/capacity", "host/owned", "mysql/datadir", "mysql/event"},
	"mysql/datadir": {},
	"watcher/sites": {"topology", "journal"},
	"mysql/foreign": {"mysql/conn"},
	"panel/login":   {"journal", "pki", "api"},
	"panel":         {"topology", "promote", "journal", "publish", "api", "panel/login", "backup/wire", "api/console", "summary", "host/memo"},
	"test/sim": {"topology", "promote", "journal", "publish", "watcher", "watcher/views", "api", "control", "control/requests", "backup",
		"backup/wire", "follow/wire", "promote/reach", "watcher/probe"},
	// The wiring of the services: it may name adapters.
	"app": {"api", "journal", "host/config", "host/owned", "host/textfile", "mysql", "mysql/conn", "mysql/doctor", "object", "object/s3",
		"object/storeurl", "pki"},
	"app/dump": {"object/selftest", "pki/agekey",
		"app", "api", "journal", "backup", "backup/wire", "host/config", "host/owned", "host/textfile", "mysql", "backup/changes",
		"host/capacity", "mysql/conn", "backup/dump",
		"backup/load", "backup/scratch", "object", "object/s3", "object/storeurl", "pki", "topology", "snapshot", "snapshot/binlog",
		"snapshot/restore",
		"snapshot/search", "backup/replace"},
	"app/enroll": {"rewind", "object/gcs", "object/selftest", "mysql/datadir", "mysql/foreign", "mysql/gtidmode", "backup/load",
		"deploy", "api", "app", "app/serve", "follow/proxy", "host/config", "journal", "mysql/conn", "backup/dump", "mysql/local",
		"mysql/sqltext", "api/console", "snapshot/restore", "pki/agekey",
		"mysql", "object", "object/s3", "object/storeurl", "pki", "snapshot", "host/capacity", "mysql/variables",
		"publish", "topology"},
	"app/web": {"app", "api", "follow", "pki", "publish"},
	"app/serve": {"object/selftest", "pki/agekey",
		"app", "api", "api/server", "cluster", "control", "control/hosts", "control/requests", "host/config", "host/owned",
		"host/stall", "host/textfile", "journal", "mysql", "mysql/checksum", "mysql/conn", "mysql/doctor", "mysql/errant", "notify", "object",
		"object/s3", "object/storeurl", "panel", "panel/login", "pki", "promote", "publish", "snapshot", "topology", "verify", "watcher",
		"watcher/hook",
		"watcher/views", "mysql/variables", "control/binlogs", "control/sessions", "host/capacity", "mysql/purge", "mysql/pool", "warmth",
		"promote/reach", "watcher/probe", "watcher/sites", "control/application", "control/past", "control/past/minutedb", "control/settings"},
	// The commands: their kit, and four groups.
	"cli": {"api", "api/console", "app", "backup/wire", "host/config", "host/duration", "host/systemd", "host/yamlfile", "pki",
		"topology"},
	"cli/products": {"api", "api/console", "app", "app/serve", "backup/wire", "cli", "cli/backups", "control/hosts", "control/requests",
		"host/config", "host/duration", "host/textfile", "inventory", "journal", "mysql", "mysql/conn", "mysql/doctor", "backup/dump",
		"mysql/errant", "backup/load", "panel", "panel/login", "pki", "promote", "report", "pki/agekey", "summary", "topology", "verify"},
	"report": {"host/textfile", "host/yamlfile", "mysql/sqltext"},
	"cli/backups": {"api", "api/console", "app", "app/dump", "app/enroll", "backup", "backup/wire", "cli", "host/config", "backup/undo",
		"mysql/sqltext", "object/remote", "host/capacity", "pki/agekey",
		"host/textfile", "mysql", "backup/changes", "mysql/conn", "backup/describe", "backup/load", "backup/scratch", "object", "snapshot",
		"snapshot/binlog", "snapshot/restore", "snapshot/search", "topology"},
	"cli/setup": {"api", "api/console", "app", "app/enroll", "app/serve", "cli", "cli/backups", "follow", "follow/proxy", "host/config",
		"host/textfile", "host/yamlfile", "journal", "mysql/local", "object/s3", "object/storeurl", "pki", "publish", "snapshot", "topology",
		"pki/agekey"},
	"test/dnstest":      {},
	"mysql/doublewrite": {},
	"cli/services": {"mysql/doublewrite", "mysql/datadir", "guard",
		"api", "app", "app/enroll", "app/serve", "app/web", "cli", "follow", "follow/proxy", "host/config", "host/systemd",
		"mysql", "mysql/local", "object", "object/s3", "object/storeurl", "rewind", "testenv/demo", "testenv/stage"},
	"control/past/minutedb": {"host/capacity"},
	// What the commands and the demo print with.
	"api/console": {"topology", "promote"},
	// What tests of several packages share.
	"test/objecttest": {"object"},
	"test/servertest": {"topology", "promote", "promote/reach"},
	"test/apitest": {"topology", "promote", "journal", "publish", "api", "api/server", "control", "control/requests", "verify",
		"control/past", "control/past/minutedb", "control/sessions", "witness", "host/capacity"},
	"test/memnet":   {"host/dial"},
	"test/rulecase": {},
	"test/sqltest":  {},
	"test/released": {},
	"test/arch":     {},
	"test/mutants":  {},
}

// adapters are named by their wiring only.
var adapters = []string{"internal/object/storeurl",
	"internal/mysql", "internal/mysql/doctor", "internal/mysql/checksum", "internal/backup/dump", "internal/backup/load",
	"internal/backup/changes", "internal/backup/scratch", "internal/mysql/local", "internal/backup/replace", "internal/object/s3",
	"internal/cluster"}

// isEngine reports whether a package is part of the backup engine, which reads and writes whole servers.
func isEngine(dir string) bool {
	return strings.HasPrefix(dir, "internal/backup/") && dir != "internal/backup/wire"
}

// realWorld may run processes: only tests, the demo and the stage know it.
const realWorld = "testenv"

func TestPackagesImportOnlyLowerLayers(t *testing.T) {
	seen := map[string]bool{}
	for _, s := range everyGo(t) {
		pkg, internal := strings.CutPrefix(s.dir(), "internal/")
		if !internal {
			continue
		}
		seen[pkg] = true
		allowed, known := arrows[pkg]
		if !assert.True(t, known, "%s: package %s has no row in the table of arrows", s.path, pkg) || s.isTest() {
			continue
		}
		ours, _ := s.imports()
		for _, name := range ours {
			if name == "internal/host/retry" && !slices.Contains(pure, s.dir()) { // whatever has effects may wait
				continue
			}
			if name == "internal/host/cause" && !slices.Contains(pure, s.dir()) { // and may fail
				continue
			}
			if name == "internal/host/dial" && !slices.Contains(pure, s.dir()) { // and may connect
				continue
			}
			if name == "internal/host/printable" { // whatever handles text may limit it
				continue
			}
			if strings.HasPrefix(name, "internal/topology/") { // MySQL's own values, which import nothing
				continue
			}
			assert.Contains(t, allowed, strings.TrimPrefix(name, "internal/"), "%s imports %s", s.path, name)
		}
	}
	for pkg := range arrows {
		assert.True(t, seen[pkg], "the table of arrows has a row for %s, which is not there", pkg)
	}
}

// Failover and routing work without the backup engine, also by way of other packages.
func TestFailoverAndRoutingDoNotImportTheBackupEngine(t *testing.T) {
	var reach func(pkg string, path []string)
	seen := map[string]bool{}
	reach = func(pkg string, path []string) {
		if path = append(slices.Clone(path), pkg); !seen[pkg] {
			seen[pkg] = true
			assert.False(t, pkg == "backup" || isEngine("internal/"+pkg), strings.Join(path, " imports "))
			for _, next := range arrows[pkg] {
				reach(next, path)
			}
		}
	}
	apart := []string{"topology", "promote", "journal", "watcher", "control", "guard", "rewind", "mysql", "publish", "follow"}
	for pkg := range arrows {
		if top, _, _ := strings.Cut(pkg, "/"); slices.Contains(apart, top) || pkg == "app/web" {
			reach(pkg, nil)
		}
	}
}

func TestOnlyWiringPackagesImportAdapters(t *testing.T) {
	// deploy's tests hold the examples against the adapters
	wiring := []string{"internal/object/storeurl",
		"cmd/failoverd", "internal/app", "internal/app/dump", "internal/app/enroll", "internal/app/serve", "testenv/stage",
		"testenv/bench/snapshot", "testenv/farm", "testenv/loadtest", "testenv/sites", "deploy",
		"internal/cli/products", "internal/cli/backups", "internal/cli/setup", "internal/cli/services"}
	for _, s := range everyGo(t) {
		ours, _ := s.imports()
		for _, name := range ours {
			if slices.Contains(adapters, name) {
				wires := slices.Contains(wiring, s.dir()) || strings.HasPrefix(s.dir(), "testenv/e2e") ||
					s.isTest() && (s.dir() == "testenv/hosts" || s.dir() == "internal/object/s3")
				assert.True(t, wires || s.dir() == name || strings.HasPrefix(s.dir(), "internal/mysql/") || isEngine(s.dir()),
					"%s imports the adapter %s", s.path, name)
			}
			if name == realWorld || strings.HasPrefix(name, realWorld+"/") {
				fromOutside := s.dir() == "internal/cli/services" || strings.HasPrefix(s.dir(), realWorld) || s.isTest()
				assert.True(t, fromOutside, "%s imports %s", s.path, name)
			}
		}
	}
}

// commands are the packages of the command line.
var commands = []string{"cmd/failoverd", "internal/cli",
	"internal/cli/products", "internal/cli/backups", "internal/cli/setup", "internal/cli/services"}

// homes says which packages alone may know another's technology.
var homes = map[string][]string{
	"github.com/aws/": {"internal/object/s3", "internal/follow/route53", "testenv/s3"},
	"github.com/go-sql-driver/": {"internal/mysql", "internal/mysql/conn", "internal/mysql/doctor", "testenv/mysqltest",
		"internal/mysql/checksum", "testenv", "testenv/stage", "testenv/bench/snapshot", "testenv/bench/proxy", "testenv/campaign",
		"testenv/demo", "testenv/bench/clients", "testenv/bench/day", "testenv/ledger", "testenv/soak/twin",
		"internal/backup/dump", "internal/backup/load", "internal/backup/changes", "internal/backup/scratch", "internal/follow/proxysql"},
	"database/sql": {
		"internal/mysql/pool", "internal/mysql/foreign", "internal/mysql/gtidmode", "testenv/bench/load",
		"internal/mysql/variables", "internal/mysql/purge", "internal/backup/replace", "testenv/e2e", "testenv/sites", "testenv/inherited",
		"internal/mysql", "internal/mysql/conn", "internal/mysql/doctor", "testenv/mysqltest", "testenv/bench/snapshot",
		"internal/mysql/checksum", "testenv/soak", "testenv", "testenv/stage", "testenv/bench/proxy", "testenv/campaign",
		"testenv/demo", "testenv/bench/clients", "testenv/bench/day", "testenv/ledger", "testenv/soak/twin",
		"internal/backup/dump", "internal/backup/load", "internal/backup/changes", "internal/backup/scratch", "internal/follow/proxysql"},
	"github.com/go-mysql-org/": {"internal/mysql", "internal/backup/describe", "internal/mysql/errant", "internal/rewind", "internal/guard",
		"internal/backup/undo",
		"internal/backup/dump", "internal/backup/load", "internal/backup/changes", "internal/mysql/event", "internal/mysql/conn", "testenv/farm",
		"internal/mysql/local"},
	"github.com/hashicorp/raft":              {"internal/cluster"},
	"go.etcd.io/bbolt":                       {"internal/cluster", "internal/control/past/minutedb"},
	"github.com/prometheus/client_golang":    {"internal/metrics"},
	"github.com/spf13/cobra":                 commands,
	"github.com/johannesboyne/gofakes3":      {"testenv/s3", "internal/object/s3"},
	"golang.org/x/text":                      {"internal/host/textfile", "internal/backup/changes"},
	"github.com/google/go-containerregistry": {"packaging/image"},
	"github.com/wneessen/go-mail":            {"internal/notify"},
	"github.com/miekg/dns":                   {"internal/follow/rfc2136", "internal/test/dnstest", "testenv/hosts"},
	"filippo.io/age":                         {"internal/snapshot", "internal/mysql/errant", "internal/pki/agekey"},
	"github.com/coreos/go-oidc":              {"internal/panel/login"},
	"golang.org/x/oauth2":                    {"internal/panel/login", "internal/object/gcs"},
	"github.com/Azure/":                      {"internal/object/azure", "testenv/emulators"},
	"github.com/chromedp/":                   {"testenv/browser"},
	"github.com/stretchr/testify": {"testenv/emulators",
		"testenv/mysqltest", "testenv/loadtest", "internal/test/objecttest", "internal/test/servertest",
		"internal/test/apitest", "internal/test/rulecase", "testenv/e2e"},
	"testing": {"testenv/emulators",
		"testenv/mysqltest", "testenv/loadtest", "internal/test/objecttest", "internal/test/servertest",
		"internal/test/apitest", "internal/test/memnet", "internal/test/rulecase", "testenv/browser", "testenv/e2e"},
}

func TestLibrariesAreImportedOnlyByTheirOwningPackages(t *testing.T) {
	for _, s := range everyGo(t) {
		if s.isTest() {
			continue
		}
		_, foreign := s.imports()
		for _, name := range foreign {
			for technology, packages := range homes {
				if name == technology || strings.HasPrefix(name, strings.TrimSuffix(technology, "/")+"/") {
					assert.Contains(t, packages, s.dir(), "%s imports %s", s.path, name)
				}
			}
		}
	}
}

// pure packages are given time and chance, and touch nothing outside by themselves.
var pure = []string{"internal/topology/gtidset", "internal/topology/mysqlversion",
	"internal/topology", "internal/promote", "internal/journal", "internal/inventory", "internal/notify/incident",
	"internal/watcher/views", "internal/summary", "internal/promote/reach", "internal/witness"}

func TestPurePackagesUseNoIOOrRandomness(t *testing.T) {
	impure := []string{"os", "os/exec", "net/http", "math/rand", "math/rand/v2", "crypto/rand", "database/sql", "path/filepath",
		"io/ioutil", "syscall"}
	clock := []string{"Now", "Since", "Until", "Sleep", "After", "AfterFunc", "Tick", "NewTimer", "NewTicker"}
	for _, s := range everyGo(t) {
		if s.isTest() || !slices.Contains(pure, s.dir()) {
			continue
		}
		_, foreign := s.imports()
		for _, name := range foreign {
			assert.NotContains(t, impure, name, "%s is to be pure", s.path)
		}
		ast.Inspect(s.tree, func(n ast.Node) bool {
			if name, ok := ofPackage(n, "time"); ok {
				assert.NotContains(t, clock, name, "%s: time is an argument of pure code", s.at(n.Pos()))
			}
			return true
		})
	}
}

// ofPackage says whether the node is a name of the package, such as time.Now.
func ofPackage(n ast.Node, pkg string) (name string, ok bool) {
	selector, isSelector := n.(*ast.SelectorExpr)
	if !isSelector {
		return "", false
	}
	x, isIdent := selector.X.(*ast.Ident)
	return selector.Sel.Name, isIdent && x.Name == pkg
}
