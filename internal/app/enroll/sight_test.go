package enroll

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/deploy"
	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/mysql/local"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

const masterUUID, ownUUID = "aaaaaaaa-0000-0000-0000-000000000001", "bbbbbbbb-0000-0000-0000-000000000002"

func gtids(t *testing.T, text string) gtidset.Set {
	set, err := gtidset.Parse(text)
	require.NoError(t, err)
	return set
}

// said returns the level and the check of each finding.
func said(findings []api.Finding) string {
	var all []string
	for _, f := range findings {
		all = append(all, f.Level+" "+f.Check)
	}
	return strings.Join(all, ", ")
}

func TestLookTellsWhatRefusesFromWhatIsANote(t *testing.T) {
	type change = func(*sight)
	set := func(name, value string) change { return func(s *sight) { s.facts.Variables[name] = value } }
	empty := func(s *sight) {
		s.facts.Databases, s.grant.First, s.grant.Master = nil, false, "db1"
		s.grant.Servers = []api.GrantServer{{Name: "db1", Master: true, UUID: masterUUID, ServerID: 1, Version: "8.4.2",
			Executed: gtids(t, masterUUID+":1-9")}}
	}
	replica := func(s *sight) {
		empty(s)
		s.facts.Databases, s.facts.Source, s.executed = []string{"shop"}, "db1:3306", gtids(t, masterUUID+":1-12")
	}
	table := func(engine string, rows bool) change {
		return func(s *sight) {
			s.past.NotInnoDB = []local.Table{{Name: "`shop`.`log`", Engine: engine, NotCloned: engine == "MyISAM", HasRows: rows}}
		}
	}
	own := func(text string) change {
		return func(s *sight) { s.executed = s.executed.Union(gtids(t, ownUUID+text)) }
	}
	withReplicas := func(s *sight) { s.past.HasReplicas = true }
	known := func(s *sight) { s.grant.Known = true }
	unlogged := func(db string) change {
		return func(s *sight) { s.past.BinlogFilters = []string{"binlog_ignore_db = " + db} }
	}
	accounts := func(names ...string) change {
		return func(s *sight) { s.facts.Accounts, s.newPasswords = names, true }
	}
	secondServer := func(s *sight) {
		s.grant.Servers = append(s.grant.Servers, api.GrantServer{Name: "db3", UUID: "other", ServerID: 3, Version: "8.4.2"})
	}
	otherDisk := func(s *sight) {
		s.grant.Model = &api.Model{Server: "db1", Profile: api.Profile{Variables: map[string]string{"innodb_directories": "/srv/ssd/"}}}
	}
	free := func(bytes int64) change {
		return func(s *sight) {
			s.freeBytes, s.grant.Model = bytes, &api.Model{Server: "db1", Profile: api.Profile{TableBytes: 5 << 30}}
		}
	}
	for name, c := range map[string]struct {
		changes   []change
		want, fix string
	}{
		"a plain first server":               {},
		"a replica that is ahead of a probe": {changes: []change{replica}},
		"an empty server from an image":      {changes: []change{empty, set("server_uuid", masterUUID), set("server_id", "1")}},

		"MyISAM bars the first clone": {[]change{table("MyISAM", true)}, "error engines", "ALTER TABLE `shop`.`log` ENGINE = InnoDB"},
		"MyISAM in a running chain":   {[]change{table("MyISAM", true), withReplicas}, "warn engines", ""},
		"MyISAM beside a reader of the log": {[]change{table("MyISAM", true), func(s *sight) { s.facts.HasReplicas = true }},
			"error engines", ""},
		"a MERGE table":         {[]change{table("MRG_MYISAM", true)}, "warn engines", "replace `shop`.`log` by a view"},
		"MyISAM without rows":   {[]change{table("MyISAM", false)}, "warn engines", ""},
		"MEMORY":                {[]change{table("MEMORY", true)}, "error engines", ""},
		"MEMORY without rows":   {[]change{table("MEMORY", false)}, "warn engines", ""},
		"MEMORY before GTIDs":   {[]change{table("MEMORY", false), set("enforce_gtid_consistency", "OFF")}, "error engines", ""},
		"a small packet":        {[]change{set("max_allowed_packet", "1048576")}, "error clone-packet", "= 2097152"},
		"an IPv6 address":       {[]change{func(s *sight) { s.address = "fd00::2" }}, "error clone-address", "--address"},
		"statements in the log": {[]change{set("binlog_format", "MIXED")}, "warn binlog-format", ""},

		"the master's log is filtered":  {[]change{unlogged("wiki")}, "error binlog-filters", "binlog_ignore_db"},
		"a filter that ignores no data": {changes: []change{unlogged("performance_schema")}},
		"a replica's log is filtered":   {[]change{replica, unlogged("wiki")}, "warn binlog-filters", ""},
		"a filtered replica": {[]change{replica, func(s *sight) { s.past.Filters = []string{"replicate_do_db = shop"} }},
			"warn filters", ""},
		"a delayed replica": {[]change{replica, func(s *sight) { s.past.Delay = 3600 }}, "warn source-delay", ""},

		"an errant transaction": {[]change{replica, own(":720")}, "error errant",
			"at the master: SET gtid_next = '" + ownUUID + ":720'; BEGIN; COMMIT; SET gtid_next = AUTOMATIC"},
		"100 errant transactions":    {[]change{replica, own(":1-100")}, "error errant", ":100'"},
		"101 errant transactions":    {[]change{replica, own(":1-101")}, "error errant", "enroll it empty"},
		"errant, and in the chain":   {changes: []change{replica, own(":720"), known}},
		"the watchers are of 0.4.0":  {changes: []change{replica, own(":720"), func(s *sight) { s.grant.Servers = nil }}},
		"a replica with master's ID": {[]change{replica, set("server_id", "1")}, "error distinct-server-id", "SET PERSIST server_id = "},
		"a replica with master's UUID": {[]change{replica, set("server_uuid", masterUUID)}, "error distinct-server-uuid",
			"rm '/var/lib/mysql/auto.cnf'"},
		"a server of the inventory": {[]change{replica, set("server_id", "1"), known}, "warn distinct-server-id", ""},

		"another series than the only server": {[]change{empty, set("version", "9.7.4")}, "error first-copy", "install MySQL 8.4.2"},
		"another series during an upgrade":    {[]change{empty, secondServer, set("version", "9.7.4")}, "warn first-copy", ""},

		"no room for the clone":   {[]change{empty, free(4 << 30)}, "warn clone-space", "df -h '/var/lib/mysql/'"},
		"room for the clone":      {changes: []change{empty, free(5 << 30)}},
		"tables on another disk":  {[]change{empty, otherDisk}, "warn clone-directories", `'/srv/ssd'; put innodb_directories = "/srv/ssd"`},
		"that disk is here too":   {changes: []change{empty, otherDisk, set("innodb_directories", "/srv/hdd;/srv/ssd")}},
		"unknown room":            {changes: []change{empty, free(-1)}},
		"a replica needs no room": {changes: []change{replica, free(4 << 30)}},

		"loopback, which a restart mends": {changes: []change{set("bind_address", "127.0.0.1")}},
		"another interface":               {[]change{set("bind_address", "192.168.0.2")}, "error reachable", "--address"},
		"a translated address":            {changes: []change{set("bind_address", "192.168.0.2"), func(s *sight) { s.isOwnAddress = false }}},
		"several interfaces":              {changes: []change{set("bind_address", "127.0.0.1,10.0.0.2")}},

		"a strict password policy": {changes: []change{set("validate_password.length", "32"), set("validate_password.number_count", "2")}},
		"a policy beyond that": {[]change{set("validate_password.length", "40"), set("validate_password.number_count", "3")},
			"error password-policy", "SET PERSIST validate_password.number_count = 2; SET PERSIST validate_password.length = 32"},
		"accounts that were left":      {[]change{accounts("probe@%", "control@%")}, "error accounts", "DROP USER 'probe'@'%', 'control'@'%'"},
		"the account that leave keeps": {changes: []change{accounts("repl@%")}},
		"root from MySQL 5.7": {[]change{func(s *sight) {
			s.past.Grants = []string{"GRANT INSERT, RELOAD, SUPER, CREATE USER ON *.* TO `root`@`localhost` WITH GRANT OPTION"}
		}}, "error root-privileges", ""},
		"init_connect sets":   {changes: []change{set("init_connect", "SET NAMES utf8mb4; set autocommit = 0;")}},
		"init_connect writes": {[]change{set("init_connect", "INSERT INTO audit.logins VALUES (USER())")}, "error init-connect", ""},
		"init_connect calls":  {[]change{set("init_connect", "SET @a = 'x;y'; CALL app.hello()")}, "warn init-connect", ""},
	} {
		s := sight{name: "db2", address: "10.0.0.2", product: "shop", unit: "mysql", isOwnAddress: true,
			grant: api.Grant{First: true, Settings: settings},
			past:  local.Past{Grants: []string{"GRANT ALL PRIVILEGES ON *.* TO `root`@`localhost` WITH GRANT OPTION"}},
			facts: local.Facts{Databases: []string{"shop"}, Variables: map[string]string{"version": "8.4.2", "gtid_mode": "ON", "log_bin": "ON",
				"enforce_gtid_consistency": "ON", "binlog_format": "ROW", "bind_address": "*", "server_id": "2", "server_uuid": ownUUID,
				"datadir": "/var/lib/mysql/"}}}
		for _, change := range c.changes {
			change(&s)
		}
		s.settings = local.ParseSettings(deploy.MyCnf).For(s.facts, s.address, true)
		if found := s.findings(); assert.Equal(t, c.want, said(found), name) && c.fix != "" {
			assert.Contains(t, found[0].Fix, c.fix, name)
		}
	}
}

func TestRefusalsAreListedTogetherWithTheFindings(t *testing.T) {
	note, readOnly := api.Finding{Level: api.LevelWarn, Check: "table-keys"}, refusef("it is read-only").WithHelp("open it")
	assert.NoError(t, (&Plan{Findings: []api.Finding{note}}).verdict("db1", nil, nil))
	assert.Same(t, readOnly, (&Plan{}).verdict("db1", readOnly, nil))

	p := Plan{Findings: []api.Finding{note, {Level: api.LevelError, Check: "engines"}}}
	var obstacles *Obstacles
	require.ErrorAs(t, p.verdict("db1", readOnly, nil), &obstacles)
	assert.Equal(t, "warn table-keys, error engines, error enroll", said(obstacles.Findings))
	assert.Equal(t, "open it", obstacles.Findings[2].Fix)

	broken := errors.New("disk full")
	assert.Same(t, broken, p.verdict("db1", broken, readOnly))
}

func TestLongListsOfNamesAreCounted(t *testing.T) {
	var names []string
	for i := range 11 {
		names = append(names, fmt.Sprint(i))
	}
	assert.Equal(t, "0, 1, 2, 3, 4, 5, 6, 7, 8, 9", listSome(names[:10]))
	assert.Equal(t, "0, 1, 2, 3, 4, 5, 6, 7, 8, 9 and 1 more", listSome(names))
}
