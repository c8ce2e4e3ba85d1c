package binlog

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Witness compares the backed-up server with its master. It finds how current the server's data is, and which transactions are errant. All
// binary log copiers and snapshots of a server share one.
type Witness struct {
	mu   sync.Mutex
	past Past      // the summary of the stored backups
	role roleState // the server's role and errant transactions
}

// Past summarizes the stored backups of the current timeline: their servers, GTIDs and last transaction.
type Past struct {
	// Servers has the UUIDs of the servers that the latest backups came from.
	Servers []string
	// GTIDs has all stored transactions, including the Errant ones. Tip is the transaction that was shipped last.
	GTIDs, Errant, Tip gtidset.Set
	// Roles maps the UUID of the newest snapshot's server to its role, unless a promotion or a shipped transaction came later.
	Roles map[string]snapshot.Role
}

// Inspector is a Log that can tell what transactions did.
type Inspector interface {
	// Change describes the first transaction of set that may have changed rows or definitions. It returns "" if there is none.
	Change(ctx context.Context, set gtidset.Set) (string, error)
}

// Recall gives w a summary of the stored backups, from which w derives the server's initial role and errant transactions.
func (w *Witness) Recall(past Past) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.past = past
}

// Log wraps a server's log so that its State also has the results of the comparison with the master. chain returns the watchers' current
// view of the replication chain.
func (w *Witness) Log(server Log, chain func() Chain) Log { return checkedLog{server, w, chain} }

// checkedLog is a Log whose State compares the server with its master.
type checkedLog struct {
	Log
	witness *Witness
	chain   func() Chain
}

// State returns the server's state, with its role, its errant transactions and how current it is compared with the master.
func (l checkedLog) State(ctx context.Context) (State, error) {
	w := l.witness
	w.mu.Lock()
	defer w.mu.Unlock()
	server, err := l.Log.State(ctx)
	if err != nil {
		return server, err
	}
	if w.role.uuid != server.UUID {
		w.role = initialRoleState(w.past, server)
	}
	now, chain := time.Now(), l.chain().withoutStaleMaster(time.Now().Add(-leaderAnswerTTL))
	if w.role.contradictsLeader(server, chain) {
		chain = l.awaitLeaderAnswer(ctx, now)
	}
	next := w.role.updated(server, chain)
	if inspector, can := l.Log.(Inspector); can && !w.role.errant.Contains(next.errant) {
		found := next.errant.Minus(w.role.errant)
		change, err := inspector.Change(ctx, found)
		if err != nil {
			return server, err
		}
		if change == "" {
			next.errant, next.harmless = next.errant.Minus(found), next.harmless.Union(found)
		}
	}
	w.role = next
	server.Local, server.Errant, server.Quarantined = next.local, next.errant, chain.Quarantined
	if server.Role = snapshot.RoleMaster; next.replica {
		server.Role = snapshot.RoleReplica
	}
	server.Fresh, server.Behind = next.freshness(server, chain, now.UTC())
	if chain.Standby && (server.Behind == "" || chain.Master != nil && chain.Master.FeedLag == nil) { // no link here would help then
		server.Fresh, server.Behind = freshnessAtStandby(server.Fresh, chain.Master)
	}
	return server, nil
}

// freshnessAtStandby turns the time at which a server had all of a standby's master into one at which it had all of the peer's.
func freshnessAtStandby(local time.Time, master *Master) (fresh time.Time, behind string) {
	switch {
	case master == nil || master.FeedLag == nil:
		return fresh, "its site is not known to get the writes of its peer"
	case *master.FeedLag > topology.MaxFeedLag.Std():
		behind = "its site is more than " + topology.MaxFeedLag.String() + " behind its peer"
	}
	if local.IsZero() {
		return fresh, behind
	}
	if master.At.Before(local) {
		local = master.At
	}
	return local.Add(-*master.FeedLag), behind
}

// leaderAnswerTTL is how long the leading watcher's report about the master stays valid. The leader is asked once a second.
const leaderAnswerTTL = 5 * time.Second

// awaitLeaderAnswer waits for a report from the leading watcher that is newer than moment, because the server may just have been promoted.
func (l checkedLog) awaitLeaderAnswer(ctx context.Context, moment time.Time) Chain {
	for {
		chain := l.chain()
		if chain.Asked.After(moment) || time.Since(moment) > leaderAnswerTTL || !retry.Sleep(ctx, 50*time.Millisecond) {
			return chain.withoutStaleMaster(moment)
		}
	}
}

// withoutStaleMaster returns c with Master set to nil if the leading watcher was last asked before moment.
func (c Chain) withoutStaleMaster(moment time.Time) Chain {
	if c.Asked.Before(moment) {
		c.Master = nil
	}
	return c
}

// roleState tracks whether the backed-up server is a master or a replica, and which of its own transactions are errant.
type roleState struct {
	uuid string
	// replica is true if the server is not the master. linked is true if it has been seen with a source since it was last the master.
	replica, linked bool
	// lastWroteAsMaster is true if the server's last known transactions were committed by it as the master, so that more may follow.
	lastWroteAsMaster bool
	// known has the server's own transactions that are already classified. local has those that it did not commit as the master; each of them
	// is either errant or harmless.
	known, local, errant, harmless gtidset.Set
}

// initialRoleState derives a server's role from the stored backups. What a server holds at its first backup counts as the master's.
func initialRoleState(past Past, server State) roleState {
	s := roleState{uuid: server.UUID, known: past.GTIDs.OfServer(server.UUID), local: past.Errant, errant: past.Errant}
	switch role := past.Roles[server.UUID]; {
	case !slices.Contains(past.Servers, server.UUID):
		s.known = server.ownGTIDs()
		s.lastWroteAsMaster = !s.known.Empty()
	case role == snapshot.RoleReplica: // what it has committed since is judged
	case role == snapshot.RoleMaster:
		s.lastWroteAsMaster = !s.known.Empty()
	case past.Tip.Empty():
		s.lastWroteAsMaster = !s.known.Minus(past.Errant).Empty()
	default:
		s.lastWroteAsMaster = !past.Tip.OfServer(server.UUID).Minus(past.Errant).Empty()
	}
	return s
}

// looksLikeReplica guesses the role from the server's state alone. A server that has stopped receiving and takes writes was promoted by
// hand.
func (s roleState) looksLikeReplica(server State) bool {
	switch {
	case server.hasSource() && !server.Disconnected:
		return true
	case server.hasSource() || s.linked:
		return !server.Writable || s.known.Contains(server.ownGTIDs())
	}
	return server.SuperReadOnly && !s.lastWroteAsMaster && !server.Executed.Equal(server.ownGTIDs())
}

// contradictsLeader reports whether the server seems to have become the master, or to have written, while the leading watcher names another
// master.
func (s roleState) contradictsLeader(server State, chain Chain) bool {
	return chain.Master != nil && chain.Master.UUID != server.UUID &&
		(!s.looksLikeReplica(server) || !s.known.Union(chain.Master.Executed).Contains(server.ownGTIDs()))
}

// updated returns the new role and errant transactions after a probe of the server.
func (s roleState) updated(server State, chain Chain) roleState {
	own, master := server.ownGTIDs(), chain.Master
	next := roleState{uuid: s.uuid, replica: true, linked: s.linked || server.hasSource(), known: own, harmless: s.harmless.Common(own)}
	switch {
	case master != nil && master.UUID != server.UUID:
		next.errant = own.Minus(master.Executed).Union(master.Lacks)
	case master != nil && !server.hasSource() || !s.looksLikeReplica(server):
		return roleState{uuid: s.uuid, lastWroteAsMaster: !own.Empty(), known: own}
	case !s.lastWroteAsMaster && !server.Mutual: // the other server of a master-master pair gets what this one commits
		next.errant = s.errant.Union(own.Minus(s.known))
	}
	next.local = s.local.Union(next.errant).Common(server.Executed)
	next.errant = next.errant.Common(server.Executed).Minus(next.harmless).Minus(chain.Empty)
	return next
}

// freshness returns the last time at which the server had all of the master's data, or else why it is behind.
func (s roleState) freshness(server State, chain Chain, now time.Time) (fresh time.Time, behind string) {
	master := chain.Master
	switch {
	case !s.replica:
		return now, ""
	case !s.errant.Empty():
		return fresh, "it has transactions that the master has not (" + s.errant.String() + "): rebuild it"
	case chain.Quarantined:
		return fresh, "it is quarantined"
	case !server.hasSource():
		return fresh, "it has no replication link (CHANGE REPLICATION SOURCE TO makes one)"
	case server.Disconnected:
		return fresh, "it is not connected to its source (SHOW REPLICA STATUS says why)"
	case server.Behind != "":
		return fresh, server.Behind
	case master == nil && !server.Relayed || master != nil && master.UUID == server.Master:
		return server.Fresh, ""
	case master != nil && server.Executed.Contains(master.Executed):
		return master.At, ""
	}
	return fresh, "its source is not known to be the master, and may lack the master's latest transactions"
}

// LastCommit returns when the latest transaction of set was committed. executed is the server's gtid_executed. It returns zero if set is
// empty, or the server's log no longer has the transaction.
func LastCommit(ctx context.Context, log Log, executed, set gtidset.Set) (at time.Time, err error) {
	for _, uuid := range set.Servers() { // a server commits in the order of its GTIDs
		if last := set.Last(uuid); last > 1 {
			set = set.Minus(gtidset.Span(uuid, 1, last-1))
		}
	}
	if set.Empty() {
		return at, nil
	}
	err = log.Follow(ctx, executed.Minus(set), func(e Event) error {
		if e.Begins && set.Contains(e.GTID) {
			at, set = Later(at, e.Committed), set.Minus(e.GTID)
		}
		if set.Empty() {
			return errStop
		}
		return nil
	}, func() error { return ErrPurged })
	switch {
	case errors.Is(err, errStop):
		return at, nil
	case errors.Is(err, ErrPurged):
		err = nil
	}
	return time.Time{}, err
}
