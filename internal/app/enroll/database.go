package enroll

import (
	"cmp"
	"context"
	"crypto/tls"
	"net"
	"strings"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/backup/dump"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/foreign"
	"github.com/failoverd/failoverd/internal/mysql/local"
)

// database holds the current facts and the wanted settings of the MySQL server that is being enrolled.
type database struct {
	*host
	grant    api.Grant // the watchers' reply to the enrollment
	unit     unit      // mysqld's systemd unit
	facts    local.Facts
	past     local.Past
	launch   local.Launch
	joinMode joinMode // how the server joins its product
	// settings are the MySQL settings to write to optionFile.
	settings   local.Settings
	optionFile string
	// newUUID is the server_uuid that an empty server gets, and like what it gets of its master. Other servers have neither.
	newUUID string
	like    *likeness
	// clonesPeer is true if the first server of a standby is empty, and gets a clone. peerTLS is for its sessions at the peer.
	clonesPeer bool
	peerTLS    *tls.Config
	// source is the master of the peer in a migration, at sourceAddr.
	source     foreign.Source
	sourceAddr string
	// old is the chain that is switched to GTIDs, or nil.
	old *oldChain
}

// planDatabase adds to p the steps that bring the host's MySQL server into its product and, on a dump host, start the dump service. grant
// is the watchers' reply to the enrollment.
func (h *host) planDatabase(ctx context.Context, p *Plan, grant api.Grant) error {
	grant = grant.ForProduct()
	d := database{host: h, grant: grant}
	if err := d.inspect(ctx); err != nil {
		return err
	}
	d.optionFile = ownOptionDir + optionName
	d.lookAtMySQLPorts(ctx, p)
	refusal := cmp.Or(d.decideJoinMode(), d.planLikeness(ctx, p)) // the look comes all the same, so that all is listed at once
	if err := d.look(ctx, p); err != nil || refusal != nil {
		return cmp.Or(refusal, err)
	}
	if err := d.lookAtOldChain(ctx, p); err != nil {
		return err
	}
	logsInAtReplicas := d.old != nil || d.foundsWithGTIDReplicas()
	if logsInAtReplicas {
		d.planAccounts(p)
	}
	if d.old != nil {
		d.planChainSwitch(p)
	}
	if d.joinMode == standbyMaster {
		p.addStep("make MySQL read-only", d.mysql.Close)
	}
	d.noteConsequences(p)
	d.planUnits(ctx, p)
	d.planOptionsHome(p)
	d.planIdleSemiSync(p)
	d.planOriginMark(p)
	d.planTLSKeys(p)
	if err := d.planSettings(p); err != nil {
		return err
	}
	d.planRestartMarks(p)
	d.planRestore(p)
	if !logsInAtReplicas {
		d.planAccounts(p)
	}
	d.planReplicaSearch(p)
	p.addStartStep(guardUnit, true)
	p.addStep(d.joinMode.describe(h.product, grant.Master), d.join)
	d.planLikenessCheck(p)
	if h.hasRole(journal.DumpHost) {
		return h.planDump(ctx, p, grant, d.facts)
	}
	return nil
}

// isUnused reports whether the server is new, empty and does not replicate, so that a restart disturbs nobody.
func (d *database) isUnused() bool {
	return !d.grant.Known && !d.facts.InChain() && d.facts.Contents(accountNames(d.grant)) == ""
}

// planOriginMark adds the step that records that a product's first server has data older than its GTIDs, so that replicas must be cloned.
// The step runs before the first GTID is written, because a repeated enrollment could not tell afterwards. It is skipped for a server with
// GTIDs of its own, which may have a replica that is only disconnected.
func (d *database) planOriginMark(p *Plan) {
	withoutGTIDs := !d.facts.HasGTIDs() || d.facts.Variables["gtid_executed"] == ""
	if d.joinMode == firstServer && d.backup == nil && !d.facts.HasOrigin() && !d.facts.InChain() && d.old == nil &&
		(d.isUnused() || withoutGTIDs) {
		const text = "mark the data that is older than the binary log, so that every replica gets it by a clone"
		p.addPart(ofSettings, text, func(ctx context.Context) error {
			return d.mysql.MarkOrigin(ctx, d.facts)
		})
	}
}

// planAccounts adds the step that creates failoverd's MySQL accounts.
func (d *database) planAccounts(p *Plan) {
	accounts := connAccounts(d.grant)
	names := strings.Join(accountNames(d.grant), ", ")
	switch {
	case d.joinMode == standbyMaster:
		d.planFirstCopy(p)
	case d.joinMode == emptyServer:
		p.addStep("make the empty MySQL read-only, and create failoverd's accounts there", func(ctx context.Context) error {
			return d.mysql.ReadyForClone(ctx, accounts, accountNames(d.grant))
		})
	case d.joinMode == firstServer, d.facts.Source == "" && d.facts.Writable() && !d.facts.HasAccount(d.grant.Dump.User):
		text, more := "create the accounts "+names, dump.Grants(toConnAccount(d.grant.Dump))
		summary := "create failoverd's accounts in MySQL"
		if d.needsHeartbeatTable() {
			summary += ", and the table failoverd.heartbeat"
			text += ", and the table failoverd.heartbeat, which the watchers write to see that commits finish"
			more = append(more, mysql.HeartbeatTableSQL(mysql.Credentials{Probe: accounts.Probe})...)
		}
		p.addPart(summary, text, func(ctx context.Context) error {
			if err := d.mysql.CreateAccounts(ctx, d.facts, accounts, more, d.grant.Dump.Password); err != nil {
				return err
			}
			return d.checkLogins(ctx)
		})
	}
	if d.joinMode != firstServer {
		return
	}
	p.note("From now on MySQL starts read-only. Until \"failoverd mode %s auto\", run SET GLOBAL read_only = OFF after a restart.", d.product)
}

func connAccounts(g api.Grant) conn.Accounts {
	return conn.Accounts{Probe: toConnAccount(g.Probe), Control: toConnAccount(g.Control), Replication: toConnAccount(g.Replication)}
}

func toConnAccount(a api.Account) conn.Account {
	return conn.Account{User: a.User, Password: a.Password}
}

// needsHeartbeatTable reports whether to create the table that the watchers write to, to test that the master commits. The first server of
// a new product needs it, and so does that of a restored product whose backup has this test enabled.
func (d *database) needsHeartbeatTable() bool {
	return d.joinMode == firstServer && (d.policy == nil || d.policy.WriteProbe > 0)
}

// checkLogins fails if one of failoverd's accounts already existed with another password. The watchers report other login errors.
func (d *database) checkLogins(ctx context.Context) error {
	for _, account := range []api.Account{d.grant.Probe, d.grant.Control, d.grant.Replication, d.grant.Dump} {
		login := conn.Login{Addr: net.JoinHostPort(d.Address, d.facts.Variables["port"]), Account: toConnAccount(account)}
		if _, err := conn.MissingGrants(ctx, login, nil); conn.Denied(err) {
			return refusef("the account %s cannot log in with the product's password: %v", account.User, err).
				WithHelp("if it is left from another installation that no longer runs, DROP USER it")
		}
	}
	return nil
}
