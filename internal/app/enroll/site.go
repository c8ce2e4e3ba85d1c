package enroll

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/backup/dump"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/local"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Standby holds the flags that make a new product the standby of a peer.
type Standby struct {
	// PeerCA is the file with the CA of the peer's servers.
	Site, Peer, PeerCA string
	// PeerUser is the administrator of a foreign peer, as whom its accounts are copied, and its data from the host DumpFrom.
	PeerUser, PeerPassword, DumpFrom string
}

// dumpAddr returns DumpFrom as host:port, or "".
func (in Standby) dumpAddr() string {
	if from, err := api.ParsePeer(in.DumpFrom); err == nil && from.Foreign() && len(from.Hosts) == 1 {
		return from.Hosts[0]
	}
	return ""
}

// site returns the site that the flags describe, or nil without them. ca is the peer's CA, as PEM.
func (in Standby) site(product string) (site *topology.Site, ca string, err error) {
	switch {
	case in == Standby{}:
		return nil, "", nil
	case in.Site == "" || in.Peer == "" || product == "":
		return nil, "", usageErrorf("a standby needs all of --product, --site and --peer")
	case in.DumpFrom != "" && (in.PeerUser == "" || in.dumpAddr() == ""):
		return nil, "", usageErrorf("--dump-from takes one HOST[:PORT], and needs --peer-user")
	case in.PeerUser != "" && strings.Contains(in.Peer, "="):
		return nil, "", usageErrorf("--peer-user is for a peer without a name, which failoverd does not manage")
	}
	site = &topology.Site{Name: in.Site, Role: topology.SiteStandby}
	if site.Peer, err = api.ParsePeer(in.Peer); err == nil {
		err = site.Validate(nil)
	}
	if err != nil {
		return nil, "", usageErrorf("--site and --peer: %w", err)
	}
	if in.PeerCA == "" {
		return site, "", nil
	}
	text, err := os.ReadFile(in.PeerCA)
	if ca = string(pki.Bundle(text)); err == nil && ca == "" {
		err = fmt.Errorf("%s has no certificate of a CA in PEM", in.PeerCA)
	}
	if err != nil {
		return nil, "", usageErrorf("--peer-ca: %w", err)
	}
	site.Peer.CA = api.PeerCAFile
	return site, ca, nil
}

// checkSameSite refuses to continue an init that began for another site, or for none: a standby's server would be opened.
func checkSameSite(began, now string) error {
	switch began {
	case now:
		return nil
	case "":
		return refusef("this host was set up without --site").
			WithHelp("\"failoverd peer set\" gives a running product its peer. To start over, run \"failoverd leave\" first")
	}
	return refusef("the set-up has begun here for the standby site %s", began).WithHelp("give --site %s and its --peer again", began)
}

// peerCAFiles returns the files with the CAs of peers: that of init, and those of products.
func peerCAFiles(ca string, byProduct map[string]string) (all []file) {
	if ca != "" {
		all = append(all, file{api.PeerCAFile, ca, public})
	}
	for _, product := range slices.Sorted(maps.Keys(byProduct)) {
		if topology.IsName(product) {
			all = append(all, file{api.PeerCAFileOf(product), byProduct[product], public})
		}
	}
	return all
}

// planStandby lets "enroll" found the standby of a further product. It returns the files that this needs.
func (e *enrollment) planStandby(grant api.Grant) ([]file, error) {
	mark := file{e.statePath("site"), e.Standby.Site, private}
	if began, err := os.ReadFile(mark.path); err == nil {
		if err := checkSameSite(string(began), e.Standby.Site); err != nil {
			return nil, err
		}
	}
	site, ca, err := e.Standby.site(e.product)
	switch {
	case err != nil || site == nil:
		return nil, err
	case !grant.First || !e.hasRole(journal.DatabaseHost):
		return nil, refusef("only the first database server of a new product takes --site and --peer").
			WithHelp("leave them out: this host gets all that it needs from the watchers")
	}
	if e.site = site; ca == "" {
		return []file{mark}, nil
	}
	site.Peer.CA, site.PeerCA = api.PeerCAFileOf(e.product), ca
	return []file{mark, {site.Peer.CA, ca, public}}, nil
}

// The names of the accounts at a first site. A second site appends its name.
const controlUser, probeUser, replicationUser = "failoverd", "failoverd_probe", "failoverd_repl"

// userAt returns the name of an account at a site, in MySQL's 32 characters. Each site changes only the passwords of its own.
func userAt(site, user string) string {
	const longest = 32 - len(controlUser+"_control_")
	if site == "" {
		return user
	}
	if user == controlUser { // or a site named "probe" would take the peer's account
		user += "_control"
	}
	if len(site) > longest {
		site = fmt.Sprintf("%s_%.3x", site[:longest-7], sha256.Sum256([]byte(site)))
	}
	return user + "_" + site
}

// siteAccountsSQL returns the statements, safe to repeat, that create a site's accounts and the heartbeat table. The last one lets the feed
// read, so that a host which has it has all.
//
// Unless privileged is true, an administrator without SUPER can run them. The table and all four accounts are there even then: a peer that
// follows this site would stop at the first write probe, or change of a password.
func siteAccountsSQL(f local.Facts, g api.Grant, privileged bool) []string {
	statements := slices.Clone(mysql.CreateHeartbeatSQL)
	for _, a := range []api.Account{g.Probe, g.Control, g.Replication, g.Dump} {
		// The peer's default may be mysql_native_password, which a newer standby cannot replicate.
		login := conn.Grantee(toConnAccount(a)) + " IDENTIFIED WITH caching_sha2_password BY " + sqltext.String(a.Password) +
			" PASSWORD EXPIRE NEVER PASSWORD HISTORY 0 PASSWORD REUSE INTERVAL 0 DAY"
		statements = append(statements, "CREATE USER IF NOT EXISTS "+login, "ALTER USER "+login) // a lost site of this name had another
	}
	const feeds = "GRANT REPLICATION SLAVE"
	accounts := connAccounts(g)
	if !privileged {
		// These show the probe the binary log's filters, and which scheduled events are disabled.
		return append(statements, "GRANT EVENT, REPLICATION CLIENT ON *.* TO "+conn.Grantee(accounts.Probe),
			feeds+" ON *.* TO "+conn.Grantee(accounts.Replication))
	}
	var last []string
	for _, statement := range slices.Concat(f.AccountsSQL(accounts), dump.Grants(toConnAccount(g.Dump)),
		mysql.HeartbeatTableSQL(mysql.Credentials{Probe: accounts.Probe})) {
		switch {
		case strings.HasPrefix(statement, feeds):
			last = append(last, statement)
		case strings.HasPrefix(statement, "GRANT "):
			statements = append(statements, statement)
		}
	}
	return append(statements, last...)
}

// chooseFirstCopy decides whether the named first server of a standby is cloned from the peer, or has a copy that a person has loaded.
func chooseFirstCopy(f local.Facts, users []string, name string) (clones bool, err error) {
	switch contents := f.Contents(users); {
	case f.Unsupported() != "":
		return false, refusef("%s", f.Unsupported())
	case f.InChain():
		return false, refusef("%s has a source or replicas, and failoverd makes all links of a standby itself", name).
			WithHelp("if it is a replica of the peer that is to become the standby, run there: STOP REPLICA; RESET REPLICA ALL")
	case contents == "":
		return true, nil
	case f.Variables["gtid_executed"] == "":
		return false, refusef("%s has %s, and no GTIDs that say where the feed begins", name, contents).WithHelp(helpLoadDump)
	}
	return false, nil
}

const helpLoadDump = "take an empty MySQL, and leave it so for a clone, or load a new dump of the peer: " +
	"mysqldump --single-transaction --set-gtid-purged=ON --routines --events --databases NAME..."

// checkCopy refuses a copy with the transactions held unless the peer can feed it. The peer must have been asked after held was read.
// describe says what transactions of the copy did.
func checkCopy(f local.Facts, held gtidset.Set, peer topology.PeerView, describe func(gtidset.Set) string) error {
	shared, hosts := held.Common(peer.Executed()), peer.Answering()
	switch own := held.Minus(shared); {
	case topology.WithoutBatons(shared).Empty():
		return refusef("this server has none of the peer's transactions, so it is no copy of the peer").WithHelp(helpLoadDump)
	case !own.Empty():
		return refusef("this server has %s that the peer lacks, %s: %s", topology.Transactions(own.Count()), own, describe(own)).
			WithHelp("if they changed none of the peer's data, as when a package is installed or an account is made, run here: "+
				"%s; SET GLOBAL gtid_purged = '%s'. Else %s", f.ResetGTIDsSQL(), shared, helpLoadDump)
	case !slices.ContainsFunc(hosts, func(h topology.PeerHost) bool { return held.Contains(h.Purged) }):
		return refusef("the copy is too old: %s has purged %s", hosts[0].Addr, hosts[0].Purged.Minus(held)).
			WithHelp("let the peer keep its binary log longer. Then %s", helpLoadDump)
	}
	return nil
}

// chooseHosts returns the peer's master, whose settings this site gets, and a host that holds nothing which a failover there may take back.
// waits says why they are not known.
func chooseHosts(peer topology.PeerView) (master, donor topology.PeerHost, waits string) {
	var unsignalled topology.Site // the peer's leader names its master only after "peer set"
	master, writes := unsignalled.Writer(peer)
	if !writes {
		return master, donor, unsignalled.WhyNoMaster(peer)
	}
	if safe := unsignalled.SafeSources(peer, gtidset.Set{}); len(safe) > 0 {
		return master, safe[0], ""
	}
	return master, donor, unsignalled.WhyNoSafeSource("", peer, gtidset.Set{}) // no command is advised while a master writes
}

// checkUnfiltered refuses a host of the peer whose binary log leaves rows out. Equal GTID sets would then prove nothing.
func checkUnfiltered(addr string, profile variables.Profile, replica bool) error {
	for _, name := range slices.Sorted(maps.Keys(profile.Variables)) {
		filters := name == "binlog_do_db" || name == "binlog_ignore_db" || replica && slices.Contains(replicationFilters, name)
		if filter := name + " = " + profile.Variables[name]; filters && !topology.IgnoresNoData(filter) {
			return refusef("%s has %s, so its binary log lacks writes that this site would lose", addr, filter).
				WithHelp("take the filter out of its my.cnf, and restart it. A dump must be newer than that restart")
		}
	}
	return nil
}

var replicationFilters = []string{"replicate_do_db", "replicate_ignore_db", "replicate_do_table", "replicate_ignore_table",
	"replicate_wild_do_table", "replicate_wild_ignore_table", "replicate_rewrite_db"}

// sharesIdentity reports whether the server's UUID, or the server_id that is made from it, is in use at the peer, as with one disk image.
func sharesIdentity(f local.Facts, peer topology.PeerView) bool {
	uuid := f.Variables["server_uuid"]
	return slices.ContainsFunc(peer, func(h topology.PeerHost) bool {
		return h.UUID == uuid || fmt.Sprint(h.ServerID) == f.OwnServerID() || !h.Executed.OfServer(uuid).Empty()
	})
}

// PeerAdvice returns what is left to do at the peer once this standby has its hosts, or "" for an installation that is no standby.
func (in Standby) PeerAdvice(product string) string {
	peer, err := api.ParsePeer(in.Peer)
	switch {
	case err != nil:
		return ""
	case peer.Foreign():
		return fmt.Sprintf("The feed starts in mode auto. To move the writes here, make the peer read-only, and run:\n"+
			"  failoverd switchover %s --to-site %s", product, in.Site)
	}
	return fmt.Sprintf("The feed starts in mode auto. Last, on a watcher of site %s, name this site's master:\n"+
		"  failoverd peer set %s --site %[1]s %[3]s=HOST", peer.Name, product, in.Site)
}
