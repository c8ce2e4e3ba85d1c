package summary

import (
	"fmt"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/host/printable"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/witness"
)

const (
	// A statement of an applier, or a lock that minPileUp sessions wait for, is named after longAfter. A holder that does nothing is named
	// after idleAfter, even if only one waits.
	longAfter = 10 * time.Second
	idleAfter = 30 * time.Second
	minPileUp = 5
	// DDL at a replica is overdue after overdueAfter, and three times what it took at the master.
	overdueAfter = time.Hour
)

// statementOf returns the beginning of a session's statement, without the quotes and spaces of a digest.
func statementOf(s topology.LongSession) string {
	return console.Truncate(strings.NewReplacer("`", "", " . ", ".", " ...", "…").Replace(s.Statement), 60)
}

func sessionName(s topology.LongSession) string {
	return fmt.Sprintf("session %d of %s@%s", s.ID, s.User, s.Host)
}

// describeSession says what a client's session does.
func describeSession(s topology.LongSession) string {
	if s.StatementMs != nil {
		return fmt.Sprintf("it has run for %s: %s", console.Age(*s.StatementMs), statementOf(s))
	}
	return strings.TrimSuffix(fmt.Sprintf("it has been idle for %s, after %s", console.Age(s.IdleMs), statementOf(s)), ", after ")
}

// killTask returns the task of ending a session. The format's first argument is the command.
func (s Situation) killTask(server string, session uint64, format string, args ...any) Task {
	t := commandTask(fmt.Sprintf("kill %s %s %d", s.Seen.Chain.Product, server, session), format, args...)
	t.Kill = &Session{server, session}
	return t
}

// taskForHolder returns what to do about a session that others wait for.
func (s Situation) taskForHolder(server string, holder topology.LongSession) Task {
	if holder.Own {
		return commandTask("sessions "+s.Seen.Chain.Product, "That session is failoverd's own: let it finish. %s shows who waits.")
	}
	return s.killTask(server, holder.ID, "Have it finish, or end it, which rolls its work back: %s.")
}

// awaitedClientAt returns the client's session whose locks others wait for at a server, or nil. However few those are, they may be all
// that the application has.
func (s Situation) awaitedClientAt(server string) *topology.LongSession {
	return s.Activity[server].First(func(h topology.LongSession) bool { return h.IsClient() && h.Blocks > 0 && h.Age() >= longAfter })
}

// taskForWaitingRequests advises ending the session of awaitedClientAt. Task.Needed is false without such a session.
func (s Situation) taskForWaitingRequests(server string) Task {
	holder := s.awaitedClientAt(server)
	if holder == nil {
		return Task{}
	}
	t := s.taskForHolder(server, *holder)
	t.Text = fmt.Sprintf("Others wait for the locks of %s. %s", sessionName(*holder), t.Text)
	return t
}

// taskForReadLock advises ending the client's session that has the master's global read lock. Task.Needed is false if none is known.
func (s Situation) taskForReadLock() Task {
	master := s.Seen.Chain.Master()
	holder := s.Activity[master].First(func(h topology.LongSession) bool { return h.IsClient() && h.ReadLock })
	if holder == nil {
		return Task{}
	}
	if awaited := s.Seen.ReadLockAwaits(); awaited != "" {
		return s.killTask(master, holder.ID, "Wait, or end the session of the read lock: %s. Then end %s too: writes to its tables wait "+
			"until it ends.", awaited)
	}
	return s.killTask(master, holder.ID, "Wait until the read lock is released, or end its session: %s. "+
		"A backup that has taken it then fails.")
}

// blockerAt returns the session for whose locks others have to wait too long at a server, or nil.
func (e *examined) blockerAt(server string) *topology.LongSession {
	a := e.Activity[server]
	applierWaits := a.First(func(s topology.LongSession) bool { return s.Applier && s.Waits && s.Age() >= longAfter }) != nil
	if server != e.Seen.Chain.Master() && !applierWaits {
		return nil
	}
	return a.First(func(s topology.LongSession) bool {
		return !s.Applier && s.Blocks > 0 && s.Age() >= longAfter &&
			(applierWaits || s.Blocks >= minPileUp || s.IdleMs >= idleAfter.Milliseconds())
	})
}

func (e *examined) lockWaits() (out []Problem) {
	slowAtMaster := e.symptoms(func(s witness.Symptom) bool { return s.Kind == witness.SlowRequests && s.Felt && !s.Reads })
	for _, server := range e.Seen.Chain.Servers {
		s := e.blockerAt(server.Name)
		if s == nil && server.Seat == topology.Master && len(slowAtMaster) > 0 {
			s = e.awaitedClientAt(server.Name)
		}
		if s == nil || e.blind || e.moving {
			continue
		}
		p := Problem{Subject: server.Name, Level: NeedsYou,
			Text:   fmt.Sprintf("Sessions at %s wait for the locks of %s.", server.Name, sessionName(*s)),
			Detail: fmt.Sprintf("%s behind it; %s", printable.Plural(s.Blocks, "session"), describeSession(*s)),
			Remedy: e.taskForHolder(server.Name, *s)}
		if server.Seat != topology.Master {
			p.Level, p.Text = AtRisk, fmt.Sprintf("Replication at %s waits for the locks of %s.", server.Name, sessionName(*s))
		}
		out = append(out, p)
	}
	return out
}

// applierAt returns the long statement or transaction that a server's applier works on, or nil.
func (e *examined) applierAt(server string) *topology.LongSession {
	return e.Activity[server].First(func(s topology.LongSession) bool { return s.Applier && !s.Waits && s.Age() >= longAfter })
}

// failoverWaitsFor reports whether a failover needs the server to execute its relay log.
func (e *examined) failoverWaitsFor(name string) bool {
	server, _ := e.Seen.Chain.Server(name)
	return e.Seen.Chain.IsAcker(name) || server.Seat == topology.Candidate
}

func (e *examined) longStatements() (out []Problem) {
	for _, server := range e.Seen.Chain.Servers {
		s := e.applierAt(server.Name)
		if s == nil || e.blind || !e.Seen.AtLongTransaction(server.Name) {
			continue
		}
		p := Problem{Subject: server.Name, Level: InProgress, Text: fmt.Sprintf("%s is repeating %s", server.Name, statementOf(*s)),
			Detail: "for " + console.Age(s.Age().Milliseconds()), Remedy: Task{Text: "Nothing. Let it finish: if it is stopped, it starts over."}}
		if s.Percent > 0 {
			p.Detail += fmt.Sprintf(", %d %% done", s.Percent)
		}
		atMaster := time.Duration(s.SourceMs) * time.Millisecond
		if s.DDL && atMaster > 2*time.Second { // both clocks count whole seconds
			p.Detail += "; it took " + console.Age(s.SourceMs) + " at the master"
		}
		if !s.DDL {
			p.Level, p.Text = AtRisk, server.Name+" is applying one long transaction"
			p.Remedy.Text = nothingNow + " Later, change fewer rows at a time, and give each table a primary key: without one, a replica " +
				"scans the table."
		} else if s.Age() > max(overdueAfter, 3*atMaster) {
			p.Level, p.Remedy.Text = AtRisk, nothingNow+" It takes far longer than at the master: check the disk and the load of "+server.Name+"."
		}
		if p.Text = sentence(p.Text); e.moving {
			p.Text += " The promotion may wait for it."
		} else if e.failoverWaitsFor(server.Name) {
			p.Text += " A failover would wait for it."
		}
		out = append(out, p)
	}
	return out
}

func (e *examined) slowCommits() []Problem {
	chain := e.Seen.Chain
	master, slow := chain.Master(), e.Activity[chain.Master()].SlowCommits
	facts, _ := e.Seen.Facts(master)
	switch {
	case facts == nil, e.blind, e.moving:
		return nil
	case slow.Ms == 0 && facts.CommitDelay.Throttle() == 0:
		return e.slowAsAWhole()
	case slow.Ms == 0:
		return nil
	}
	p := Problem{Subject: master, Level: AtRisk, Detail: "each waits for " + console.Took(slow.Ms)}
	what, ackers := "its disk", strings.Join(chain.Ackers, ", ")
	switch slow.Phase {
	case topology.PhaseSync:
		p.Remedy = Task{Needed: true, Command: "iostat -x 1", Text: fmt.Sprintf("Stop what else uses the disk of %s, or raise its limits: "+
			"\"iostat -x 1\" there shows the load. If only this disk is slow, switch over.", master)}
	case topology.PhaseAck:
		what = "the acknowledgement of " + ackers
		p.Remedy = Task{Needed: true, Command: "iostat -x 1", Text: fmt.Sprintf("Repair the network from %s to %s, or the disk there: "+
			"\"iostat -x 1\" shows its load. Maintenance of that server lets another one acknowledge.", master, ackers)}
	case topology.PhaseDelay:
		if facts.CommitDelay.Throttle() > 0 { // flow control has its own rule
			return nil
		}
		what, p.Remedy = "binlog_group_commit_sync_delay", Task{Needed: true, Command: "SET GLOBAL binlog_group_commit_sync_delay = 0"}
		p.Remedy.Text = fmt.Sprintf("If that is not wanted, run %q at %s.", p.Remedy.Command, master)
	}
	p.Text = fmt.Sprintf("Commits at %s have become slow: they wait for %s.", master, what)
	return []Problem{p}
}

// connectionsUsedUp returns the problem of a master at max_connections.
func (e *examined) connectionsUsedUp() []Problem {
	master := e.Seen.Chain.Master()
	a := e.Activity[master]
	p := Problem{Subject: master, Text: fmt.Sprintf("New clients cannot log in at %s: max_connections is used up", master)}
	remedy := commandTask("sessions "+e.Seen.Chain.Product, "End some of the sessions that %s lists, with \"failoverd kill\", and raise "+
		"max_connections.")
	if len(a.Accounts) > 0 && 3*a.Accounts[0].Sessions > a.MaxConnections { // the reading may be from before they came
		most := a.Accounts[0]
		p.Text += ", mostly by " + most.User
		p.Detail = fmt.Sprintf("%s has %d of %d connections, %d of them idle", most.User, most.Sessions, a.MaxConnections, most.Idle)
		remedy = e.killTask(master, most.Expendable, "Stop the clients of %[2]s, or make their pools smaller. To get a connection for "+
			"raising max_connections, end one of its sessions: %[1]s.", most.User)
	}
	if s := a.First(func(s topology.LongSession) bool { return s.TransactionMs != nil }); s != nil {
		p.Detail += fmt.Sprintf("; the oldest transaction is that of %s: %s", sessionName(*s), describeSession(*s))
	}
	p.Text, p.Detail = p.Text+".", strings.TrimPrefix(p.Detail, "; ")
	if holder := e.blockerAt(master); holder != nil && holder.IsClient() {
		p.Text += " They wait for the locks of " + sessionName(*holder) + "."
		p.Remedy, p.Level = e.killTask(master, holder.ID, "End the session that the others wait for: %s."), NeedsYou
		return []Problem{p}
	}
	return withRemedy(p, remedy, "")
}
