package hosts

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// whyAlterUserBlocks returns why an ALTER USER would not commit at once at the master, or "". While one waits, nobody can log in.
func whyAlterUserBlocks(seen *topology.Assessment) string {
	master := seen.Chain.Master()
	switch facts, _ := seen.Facts(master); {
	case facts == nil || !facts.Open():
		return "the master " + master + " is not writable"
	case facts.Source.Enabled && facts.Source.Clients < max(facts.Source.Acks, 1):
		return "commits at " + master + " wait for an acker"
	}
	return cmp.Or(seen.CommitsHang(), seen.Overloaded())
}

// whyNotEndSessions returns why the server's sessions cannot be ended now, or why one of its replicas could not log in again, or "".
func whyNotEndSessions(seen *topology.Assessment, server topology.Server) string {
	if facts, _ := seen.Facts(server.Name); facts == nil || !seen.Up(server.Name) {
		return fmt.Sprintf("%s does not answer (%s): start it, replace it, or remove it with \"failoverd host remove %[1]s\"", server.Name,
			seen.Contacts(server.Name))
	}
	for _, other := range seen.Chain.Servers {
		switch facts, _ := seen.Facts(other.Name); {
		case facts == nil || !seen.Up(other.Name):
			if seen.Chain.IsAcker(other.Name) && other.Name != server.Name && seen.Alive(other.Name) {
				return "the acker " + other.Name + " cannot be examined"
			}
		case facts.Clone != nil && facts.Clone.State == topology.CloneInProgress &&
			(other.Name == server.Name || facts.Clone.Source == server.Addr()):
			return other.Name + " is being cloned"
		case promote.ReceivesFrom(seen, other.Name, server) && facts.Link.SQL != topology.On:
			return fmt.Sprintf("the applier of %s is stopped, so its link cannot be given the new password", other.Name)
		}
	}
	return ""
}

// pendingReplacement returns a message if the server is down and waits to be replaced by another host, or "".
func (r *passwordRotation) pendingReplacement(server topology.Server) string {
	if r.seen.Up(server.Name) {
		return ""
	}
	state, entry := r.watcher.State(), hostOfServer(r.product, server)
	if slices.ContainsFunc(allHosts(state, nil), func(h journal.HostRecord) bool { return h.SameMachine(entry) && !h.Removed.IsZero() }) {
		return fmt.Sprintf("%s waits for its replacement: run \"failoverd enroll\" on the new host, with the token of "+
			"\"failoverd token create --replace %[1]s\"", server.Name)
	}
	for _, t := range state.Tokens {
		if t.Host != nil && t.Product == r.product && !t.Revoked && tokenReplaces(t, server) && r.clock.Now().Before(t.Until) {
			return fmt.Sprintf("the new %s at %s is not in rotation yet: let \"failoverd enroll\" finish there, or run it again", server.Name,
				t.Host.Address)
		}
	}
	return ""
}

// whyNotConnected returns why the replica's I/O thread is still connecting to its source, or "" if it is not.
func whyNotConnected(seen *topology.Assessment, server topology.Server) string {
	facts, _ := seen.Facts(server.Name)
	if facts == nil || facts.Link == nil || facts.Link.IO != topology.Connecting {
		return ""
	}
	why := fmt.Sprintf("the link of %s is connecting (%s)", server.Name, cmp.Or(facts.Link.IOError, "no error"))
	if may, whyNot := seen.Chain.MayAct(seen.Now, topology.Mend); !may && facts.Link.Drifted() {
		why += ", and is not repaired: " + whyNot
	}
	return why
}

// whyNotCaughtUp returns why a replica has not applied the master's transactions, or "" if the replica only lags. The text starts with a
// colon, so that it can be appended to a message.
func whyNotCaughtUp(seen *topology.Assessment, server topology.Server) string {
	switch facts, _ := seen.Facts(server.Name); {
	case facts == nil || server.Seat == topology.Master:
		return ""
	case facts.Link == nil || facts.Link.IO == topology.Off || facts.Link.SQL != topology.On:
		return ": it does not replicate"
	case facts.Link.IO == topology.Connecting:
		return ": " + whyNotConnected(seen, server)
	case server.Delay > 0:
		return fmt.Sprintf(": it is delayed by %s", server.Delay)
	}
	return ""
}

// dumpService returns the latest report of the product's dump service, or nil if none runs.
func (r *passwordRotation) dumpService() *api.Copies {
	if copies := r.products.BackupStatus(r.product, r.clock.Now()); copies != nil && !copies.Away {
		return copies
	}
	return nil
}

// whyDumpNotReady returns a message if a running dump service has not stored the new password yet, or "".
func (r *passwordRotation) whyDumpNotReady() string {
	dump := r.dumpService()
	if dump == nil || dump.Password != nil && *dump.Password == wire.PasswordID(r.ID) {
		return ""
	}
	return fmt.Sprintf("the dump service at %s has not stored the new password: if that lasts, see \"journalctl -u failoverd-dump\" there",
		dump.Server)
}

// whyBackupsBlock returns why ending the server's sessions now would disturb the backups, or "".
func (r *passwordRotation) whyBackupsBlock(server topology.Server) string {
	p, dump := r.watcher.State().Products[r.product], r.dumpService()
	switch {
	case dump == nil && server.Seat == topology.Dump && p != nil && p.Encryption != nil: // it has had one
		return fmt.Sprintf("the dump service at %s does not report: \"systemctl start failoverd-dump\" there", server.Name)
	case dump == nil || dump.Server != server.Name:
		return ""
	case dump.Running != nil:
		return "a snapshot of " + server.Name + " is being taken"
	}
	return r.whyDumpNotReady()
}
