package enroll

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/failoverd/failoverd/deploy"
	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/foreign"
	"github.com/failoverd/failoverd/internal/mysql/local"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

const (
	// peerSQLFile has the SQL for the peer's master until that has run it. It holds passwords, so it is never printed.
	peerSQLFile = stateDir + "/init/peer.sql"
	// cloneBegunMark exists from before the clone of the peer until the links that came with it are removed.
	cloneBegunMark = stateDir + "/init/clone-begun"
	// peerTimeout limits one request to a host of the peer.
	peerTimeout = 10 * time.Second
)

// planLikePeer decides the UUID and settings of a standby's first server. Except in a preview, it first waits until it can log in at the
// peer, and refuses a loaded copy that the peer cannot feed.
func (d *database) planLikePeer(ctx context.Context, p *Plan) error {
	d.settings = local.ParseSettings(deploy.MyCnf).For(d.facts, d.Address, !d.isUnused())
	if d.migrates() {
		if err := d.examineSource(ctx, p); err != nil {
			return err
		}
	} else if d.site.Peer.Foreign() && d.Standby.PeerUser == "" {
		p.note("The peer is not examined yet. --peer-user with its administrator names what it lacks, and copies its accounts and data.")
	}
	if d.askAgain == nil {
		p.Restarts, d.modelUnseen = true, true
		if d.migrates() {
			p.addStep("create the accounts "+strings.Join(accountNames(d.grant), ", ")+" and the table failoverd.heartbeat at "+d.sourceAddr, nil)
		} else {
			p.addStep("write "+peerSQLFile+", and wait until you have run it at the peer's master", nil)
		}
		p.note("MySQL restarts with the peer's settings too, which are not known yet.")
		return nil
	}
	peer, err := d.awaitPeer(ctx)
	if err != nil {
		return err
	}
	master, donor, _ := chooseHosts(peer)
	if d.clonesPeer {
		if err = mysql.CheckDonorAtPeer(ctx, d.atPeer(donor.Addr, d.grant.Control), toConnAccount(d.grant.Replication)); err != nil {
			return refusef("%v", err).WithHelp("repair that, or load a dump of the peer here")
		}
	} else if d.backup == nil && !d.awaitsDump() {
		err = d.checkFirstCopy(ctx)
	}
	if err != nil {
		return err
	}
	if sharesIdentity(d.facts, peer) {
		d.newUUID = uuidFor(api.NewPassword())
		d.facts.Variables["server_uuid"] = d.newUUID
	}
	profile, err := d.profileAtPeer(ctx, master.Addr, false)
	if err == nil && donor.Addr != master.Addr {
		_, err = d.profileAtPeer(ctx, donor.Addr, true)
	}
	if err != nil {
		return err
	}
	d.settings = local.ParseSettings(deploy.MyCnf).For(d.facts.Beside(profile), d.Address, !d.isUnused())
	return d.compareWith(ctx, p, api.Model{Server: master.Addr, Profile: api.Profile(profile)})
}

// profileAtPeer reads the settings of the peer's master, or of the replica that will feed this site. It refuses a filter.
func (d *database) profileAtPeer(ctx context.Context, addr string, replica bool) (variables.Profile, error) {
	reader := d.grant.Probe
	if d.isPrivilegedAtPeer() {
		reader = d.grant.Control
	}
	profile, err := variables.ProfileAt(ctx, d.atPeer(addr, reader).Login())
	if err != nil {
		return profile, fmt.Errorf("%s: %w", addr, err)
	}
	return profile, checkUnfiltered(addr, profile, replica)
}

// withoutClone returns what a server that keeps its data directory takes of the peer's profile.
func (d *database) withoutClone(ctx context.Context, peer, here variables.Profile, host local.Host) (variables.Profile, error) {
	peer, notes, err := local.WithoutClone(peer, here, host.HasLibrary)
	if err != nil {
		return peer, refusef("%v", err).
			WithHelp("put the peer's value into my.cnf, and begin with a new data directory of \"mysqld --initialize\"")
	}
	d.outcome = append(d.outcome, notes...)
	const expiry = "binlog_expire_logs_seconds"
	if d.site.Peer.Foreign() && peer.Variables[expiry] == "0" { // a vendor purges by itself, and Azure then at once. Here it means never.
		delete(peer.Variables, expiry)
	}
	known, err := d.mysql.KnowsZone(ctx, peer.Variables["time_zone"])
	if err == nil && !known {
		return peer, refusef("the peer has time_zone = %s, which this server does not know", peer.Variables["time_zone"]).
			WithHelp("run: %s", foreign.LoadZones)
	}
	return peer, err
}

// isPrivilegedAtPeer reports whether the peer gives this site's accounts all their privileges. They must come with each clone of it.
func (d *database) isPrivilegedAtPeer() bool { return d.clonesPeer || !d.site.Peer.Foreign() }

// atPeer returns the settings for a session of one of this site's accounts at a host of the peer.
func (d *database) atPeer(addr string, as api.Account) mysql.Config {
	return mysql.Config{Addr: addr, Account: toConnAccount(as), TLS: d.peerTLS, Timeout: peerTimeout}
}

// awaitPeer returns the peer's hosts once its master and a donor have this site's accounts. Until then it offers the SQL for those.
func (d *database) awaitPeer(ctx context.Context) (_ topology.PeerView, err error) {
	if d.peerTLS, err = mysql.PeerTLS(topology.Peer{CA: d.Standby.PeerCA}); err != nil {
		return nil, err
	}
	script := file{peerSQLFile,
		fmt.Sprintf("-- The accounts of site %s. Run this at the peer's master, and delete it: it has passwords.\n%s;\n",
			d.site.Name, strings.Join(d.peerSQL(), ";\n")), private}
	create := d.migrates()
	for giveUp := time.Now().Add(d.Wait); ctx.Err() == nil; retry.Sleep(ctx, 2*time.Second) {
		peer, denied := d.askPeer(ctx)
		_, _, waits := chooseHosts(peer)
		if waits == "" {
			return peer, os.RemoveAll(peerSQLFile)
		}
		if lacks := len(peer.Answering()) == 0 && denied; lacks && create {
			if err := d.createAccountsAtSource(ctx); err != nil {
				return nil, err
			}
			create = false
			continue
		} else if lacks {
			if err := script.write(); err != nil {
				return nil, err
			}
			waits = fmt.Sprintf("copy %s to the peer's master, and run there: mysql <peer.sql. So far %s", peerSQLFile, waits)
		}
		if time.Now().After(giveUp) {
			return nil, api.Errorf(api.UnknownOutcome, "not finished after %s: %s", d.Wait, waits)
		}
		d.console.Waits(waits)
	}
	return nil, ctx.Err()
}

// peerSQL returns the statements that give the peer this site's accounts. An installation that was founded without --site has the same
// names as any other such. The SQL then fails at a name that is taken, rather than lock the peer's own watchers out. A plain CREATE USER
// would do that too, but it would also fail in the feed of a copy that is older than this SQL.
func (d *database) peerSQL() []string {
	statements := siteAccountsSQL(d.facts, d.grant, d.isPrivilegedAtPeer())
	if d.grant.Probe.User == userAt(d.site.Name, probeUser) {
		return statements
	}
	failIfTaken := "SET SESSION sql_mode = IF(EXISTS (SELECT 1 FROM mysql.user WHERE User = " + sqltext.String(d.grant.Probe.User) + "), " +
		sqltext.String("STOP: the account "+d.grant.Probe.User+" exists. See docs/second-site.md") + ", @@SESSION.sql_mode)"
	return append([]string{failIfTaken}, slices.DeleteFunc(statements, func(s string) bool { return strings.HasPrefix(s, "ALTER USER ") })...)
}

// askPeer asks all hosts of the peer. One answers only if it would also feed this site. denied is true if one lacks the accounts.
func (d *database) askPeer(ctx context.Context) (_ topology.PeerView, denied bool) {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	peer := make(topology.PeerView, len(d.site.Peer.Hosts))
	lacksAccounts := make([]bool, len(peer))
	var all sync.WaitGroup
	for i, addr := range d.site.Peer.Hosts {
		all.Go(func() {
			session := mysql.NewPeerConn(addr, toConnAccount(d.grant.Probe), topology.Peer{Name: d.site.Peer.Name, CA: d.Standby.PeerCA})
			defer session.Close()
			missing, err := conn.MissingGrants(ctx, d.atPeer(addr, d.grant.Replication).Login(), []string{"REPLICATION SLAVE"})
			if lacksAccounts[i] = len(missing) > 0 || conn.Denied(err); len(missing) > 0 {
				err = errors.New("the SQL has not run to its end")
			} else if err == nil {
				peer[i].PeerFacts, err = session.Ask(ctx)
			}
			if peer[i].Addr = addr; err != nil {
				peer[i].Error = err.Error()
			}
		})
	}
	all.Wait()
	return peer, slices.Contains(lacksAccounts, true)
}

// planFirstCopy adds the steps that make the server the master of a standby. None makes a GTID.
func (d *database) planFirstCopy(p *Plan) {
	switch {
	case d.migrates():
		d.planMigration(p)
	case d.clonesPeer:
		p.addStep("clone a host of the peer into the empty MySQL", d.staysClosed(d.clonePeer))
		if d.site.Peer.Foreign() {
			p.note("A clone needs root and the plugin clone at the peer. Without them, as at RDS, give --peer-user.")
		}
	case d.backup == nil && !exists(cloneBegunMark):
		p.note("The data here counts as a whole copy of the peer. It must have all its databases, and the accounts of its applications.")
	}
	if d.clonesPeer || exists(cloneBegunMark) {
		p.addStep("remove the links that came with the clone, and restart MySQL", func(ctx context.Context) error {
			if err := d.mysql.DropHeldLinks(ctx); err != nil {
				return err
			}
			if err := d.unit.insist(ctx, "restart"); err != nil { // or the next servers would copy skip_replica_start
				return err
			}
			return os.Remove(cloneBegunMark)
		})
	}
	p.addStep("create the accounts "+strings.Join(accountNames(d.grant), ", ")+" here, without the binary log", d.createSiteAccounts)
	p.addStep("check that the peer can feed this copy, and has all of it", d.checkFirstCopy)
}

// staysClosed returns a step that sets super_read_only again, however it ends.
func (d *database) staysClosed(step func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		err := step(ctx)
		return cmp.Or(err, localServer().Close(context.WithoutCancel(ctx)))
	}
}

// clonePeer fills the empty server, and waits until it has restarted. It picks up a clone that an earlier command has begun.
func (d *database) clonePeer(ctx context.Context) error {
	accounts := connAccounts(d.grant)
	server, err := mysql.Open(mysql.Config{Addr: net.JoinHostPort(d.localAddress(d.facts), d.facts.Variables["port"]),
		Account: accounts.Control, Replication: mysql.Replication{Account: accounts.Replication}, Timeout: peerTimeout})
	if err != nil {
		return err
	}
	defer server.Close()
	if f, err := server.Status(ctx); err != nil || f.Clone == nil || f.Clone.State != topology.CloneInProgress {
		if err := d.beginClone(ctx, server); err != nil {
			return err
		}
	}
	for idle := (idleWait{limit: d.Wait}); retry.Sleep(ctx, time.Second); {
		waits := "MySQL restarts with the peer's data"
		switch f, err := server.Status(ctx); {
		case err != nil || f.Clone == nil:
		case f.Clone.State == topology.CloneFailed:
			return fmt.Errorf("the clone of %s has failed: %s", f.Clone.Source, f.Clone.Error)
		case f.Clone.State != topology.CloneCompleted:
			waits = "MySQL clones " + f.Clone.Source + ": " + f.Clone.Stage
		case !f.Executed.Empty():
			return d.inspect(ctx)
		}
		if idle.isOver(waits) {
			return api.Errorf(api.UnknownOutcome, "not finished after %s without progress: %s", d.Wait, waits)
		}
		d.console.Waits(waits)
	}
	return ctx.Err()
}

func (d *database) beginClone(ctx context.Context, server *mysql.Server) error {
	peer, err := d.awaitPeer(ctx)
	if err != nil {
		return err
	}
	if err := d.mysql.ReadyForClone(ctx, connAccounts(d.grant), accountNames(d.grant)); err != nil {
		return err
	}
	// The donor's link leads to the peer's master, which may send what a failover takes back.
	if err := errors.Join(file{cloneBegunMark, "", private}.write(), d.mysql.HoldLinks(ctx)); err != nil {
		return err
	}
	_, donor, _ := chooseHosts(peer)
	return server.CloneOfPeer(ctx, topology.PeerServer(donor.Addr), d.site.Peer)
}

// createSiteAccounts gives the copy the accounts of both sites. A dump has none, and a backup may be older than this site's.
func (d *database) createSiteAccounts(ctx context.Context) error {
	g, statements := d.grant, siteAccountsSQL(d.facts, d.grant, true)
	if !d.site.Peer.Foreign() {
		theirs, err := d.missingPeerAccounts(ctx)
		if err != nil {
			return err
		}
		statements = append(statements, theirs...)
	}
	if err := d.mysql.ExecUnlogged(ctx, statements, g.Probe.Password, g.Control.Password, g.Replication.Password,
		g.Dump.Password); err != nil {
		return err
	}
	return d.checkLogins(ctx)
}

// missingPeerAccounts returns the SQL for the peer's accounts that the copy lacks. It refuses a copy without the peer's write probes.
func (d *database) missingPeerAccounts(ctx context.Context) ([]string, error) {
	peer, err := d.awaitPeer(ctx)
	if err != nil {
		return nil, err
	}
	f, err := d.mysql.Facts(ctx)
	if err != nil {
		return nil, err
	}
	present := slices.Clone(f.Accounts)
	for _, user := range accountNames(d.grant) {
		present = append(present, user+"@%")
	}
	master, _, _ := chooseHosts(peer)
	statements, beats, err := mysql.PeerNeeds(ctx, d.atPeer(master.Addr, d.grant.Control).Login(), present)
	if err != nil || !beats || d.backup != nil {
		return statements, err
	}
	has, err := d.mysql.HasHeartbeat(ctx)
	if err == nil && !has {
		return nil, refusef("the copy lacks the database failoverd, so the peer's next write probe would stop the feed").WithHelp(helpLoadDump)
	}
	return statements, err
}

// checkFirstCopy compares the server's transactions with the peer's, and takes the highest baton among them as spent.
func (d *database) checkFirstCopy(ctx context.Context) error {
	held, err := d.mysql.GTIDs(ctx, "gtid_executed")
	if err != nil {
		return err
	}
	peer, err := d.awaitPeer(ctx)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(peer, func(h topology.PeerHost) bool { return h.UUID == d.facts.Variables["server_uuid"] }) &&
		d.facts.HasAccount(d.grant.Probe.User) && d.facts.Writable() {
		return refusef("this MySQL server is the peer itself").WithHelp("run init on a new host. \"failoverd leave\" undoes it here")
	}
	d.site.Baton = topology.Baton{}.Highest(held)
	return checkCopy(d.facts, held, peer, func(own gtidset.Set) string { return describeChanges(ctx, d.mysql, d.facts, own) })
}
