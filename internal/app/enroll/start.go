package enroll

import (
	"fmt"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/mysql/local"
)

// joinMode says how a MySQL server joins its product: as the first master, by a clone, or with the data that it has.
type joinMode int

const (
	// firstServer becomes the master of a new product, with whatever data and replicas it has.
	firstServer joinMode = iota
	// emptyServer gets the product's data by a clone.
	emptyServer
	// chainMember already has the product's data: it replicates from one of the product's servers, or is in the inventory.
	chainMember
	// standbyMaster is the first server of a standby. It gets or has a copy of the peer, and is never made writable.
	standbyMaster
)

// accountNames returns the user names of failoverd's MySQL accounts.
func accountNames(g api.Grant) []string {
	return []string{g.Probe.User, g.Control.User, g.Replication.User, g.Dump.User}
}

// chooseJoinMode decides how the named server joins the product: as the first master, by a clone, or with its own data. f is the server's
// state, and g the watchers' reply to the enrollment. It refuses every server whose data would be overwritten.
func chooseJoinMode(f local.Facts, g api.Grant, name, product string) (joinMode, error) {
	contents, hasAccounts := f.Contents(accountNames(g)), f.HasAccount(g.Control.User)
	switch {
	case f.Unsupported() != "":
		return 0, refusef("%s", f.Unsupported())
	case f.InChain() && !f.HasGTIDs() && !g.First:
		return 0, refusef("%s is in a chain that replicates without GTIDs", name).WithHelp("let \"failoverd init\" or \"enroll\" finish at " +
			"its master first: that switches all connected replicas. A replica that was left out needs an empty MySQL")
	case f.Fed && g.First:
		return 0, refusef("%s is the master of a standby: its peer feeds it, and may be writing", name).
			WithHelp("to keep it a standby, run STOP REPLICA; RESET REPLICA ALL there, and give \"failoverd init\" --site and --peer")
	case f.Source != "" && (g.First || !hasAccounts):
		return 0, refusef("%s replicates from %s, and failoverd's accounts have not come from there", name, f.Source).
			WithHelp("enroll the master of this chain first. If you have, wait until this replica has caught up")
	case g.First && !f.Writable():
		return 0, refusef("%s would be the master of %s, and is read-only", name, product).
			WithHelp("if it is the master, run SET GLOBAL read_only = OFF there. If not, enroll the master first")
	case g.First:
		return firstServer, nil
	case f.Source != "", (g.Known || g.FormerUUID != "" && g.FormerUUID == f.Variables["server_uuid"]) && hasAccounts:
		return chainMember, nil
	case contents == "" && !f.HasReplicas:
		return emptyServer, nil
	case contents == "":
		contents = "replicas"
	}
	refusal := refusef("%s has %s, and does not replicate from a server of %s: enroll never overwrites data", name, contents, product)
	if g.Master == "" {
		return 0, refusal.WithHelp("only the first server of a product keeps its data: enroll it with a new token for the role database")
	}
	return 0, refusal.WithHelp("if it is in the inventory already, give --name and --address as \"failoverd inventory\" has them. "+
		"Else give it a product of its own. To make it the master of %s while %s is still alone there, revoke that one's token "+
		"(\"failoverd token ls\") and take a new token", product, g.Master)
}

// describe returns the text of the plan step in which the server joins the product.
func (s joinMode) describe(product, master string) string {
	switch {
	case s == standbyMaster:
		return "make this server the read-only master of the standby of " + product
	case s == firstServer:
		return "make this server the master of the new product " + product
	case s == emptyServer && master != "":
		return fmt.Sprintf("join %s, whose master is %s, and get its data by a clone", product, master)
	case s == emptyServer:
		return fmt.Sprintf("wait for the first two servers of %s, and get its data by a clone", product)
	}
	return fmt.Sprintf("join %s with the data that this server has", product)
}
