package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/failoverd/failoverd/internal/backup/dump"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
	"github.com/failoverd/failoverd/internal/topology/mysqlversion"
)

const (
	// sessionSQL also lets the master give the locks up if this host is lost.
	sessionSQL = `SET SESSION character_set_client = utf8mb4, collation_connection = utf8mb4_general_ci, wait_timeout = 120,
 lock_wait_timeout = 20, innodb_lock_wait_timeout = 20`
	serverSQL = `SELECT @@GLOBAL.read_only, @@GLOBAL.server_id, VERSION(), @@GLOBAL.gtid_executed,
 (SELECT VARIABLE_VALUE FROM performance_schema.global_variables WHERE VARIABLE_NAME = 'innodb_native_foreign_keys')`
	// An ALTER TABLE that rewrites the rows sets CREATE_TIME.
	redefinedSQL = `SELECT 1 FROM information_schema.TABLES
 WHERE TABLE_SCHEMA = _utf8mb3 x'%x' AND TABLE_NAME = _utf8mb3 x'%x' AND UNIX_TIMESTAMP(CREATE_TIME) >= %d`
)

// ErrReadOnly means that the server is no master that takes writes.
var ErrReadOnly = errors.New("it is read-only")

// ErrPrivilege means that the account could overlook a foreign key or a trigger.
var ErrPrivilege = errors.New("the account needs SELECT and TRIGGER ON *.*")

// Plan is what it takes to undo a mistake at the master, as it is now.
type Plan struct {
	// Cascaded has tables that foreign keys may have changed without a trace in the log. The plan has failed then.
	Cascaded []snapshot.TableID
	// Unread is set by a preview if a table may have been redefined after the end of the stored log. The mistake must then be found again,
	// in a log that has these transactions.
	Unread gtidset.Set

	executed     gtidset.Set
	session      dump.RowSession
	lock         string // ends each SELECT of rows
	serverID     uint32
	logsCascades bool
	known        map[snapshot.TableID]*table
	tables       []*table // those of the mistake
	unsettled    bool     // a conflict was found, which may cause others
	// err is the first failure. Nothing is sent after it.
	err error
}

func (p *Plan) fail(err error) { p.err = cmp.Or(p.err, err) }

func (p *Plan) query(ctx context.Context, statement string) (rows [][]string) {
	if p.err == nil {
		rows, p.err = p.session.Query(ctx, statement)
	}
	return rows
}

// Preview returns what Undo would do now. It locks no row.
func (m *Mistake) Preview(ctx context.Context, master mysql.Config) (*Plan, error) {
	return m.atMaster(ctx, master, func(p *Plan) {
		p.build(ctx, m)
		for _, t := range p.tables {
			if len(p.query(ctx, fmt.Sprintf(redefinedSQL, t.ID().Database, t.ID().Name, m.Transactions[0].Committed.Unix()))) > 0 {
				p.Unread = p.executed.Minus(m.Read)
			}
		}
	})
}

// atMaster runs do with a session at a writable server that has executed the mistake. The plan is never nil.
func (m *Mistake) atMaster(ctx context.Context, master mysql.Config, do func(*Plan)) (*Plan, error) {
	p := &Plan{known: map[snapshot.TableID]*table{}}
	if m.Insufficient != nil {
		return p, m.Insufficient
	}
	if missing, err := conn.MissingGrants(ctx, master.Login(), []string{"SELECT", "TRIGGER"}); err != nil || len(missing) > 0 {
		return p, cmp.Or(err, ErrPrivilege)
	}
	if p.session, p.err = dump.OpenRowSession(ctx, master); p.err != nil {
		return p, p.err
	}
	defer p.session.Close()
	p.query(ctx, sessionSQL)
	for _, server := range p.query(ctx, serverSQL) {
		if server[0] != "0" {
			return p, ErrReadOnly
		}
		id, badID := strconv.ParseUint(server[1], 10, 32)
		executed, badSet := gtidset.Parse(server[3])
		p.fail(errors.Join(badID, badSet))
		if lacks := m.found.Minus(executed); !lacks.Empty() {
			p.fail(fmt.Errorf("it has not executed %s", lacks))
		}
		p.serverID, p.logsCascades = uint32(id), mysqlversion.Parse(server[2]).LogsCascades() && server[4] != "ON"
		p.executed = executed
		do(p)
	}
	return p, p.err
}

// build begins a transaction, and decides in it about each row.
func (p *Plan) build(ctx context.Context, m *Mistake) {
	p.query(ctx, "BEGIN")
	for _, e := range m.events {
		if p.addEvent(ctx, e); p.err != nil {
			return
		}
	}
	for _, t := range p.tables {
		p.net(t)
		p.compare(ctx, t)
	}
	for p.unsettled = true; p.unsettled && p.err == nil; {
		p.unsettled = false
		for _, t := range p.tables {
			p.checkKeys(ctx, t)
		}
	}
}

// TableOutcome counts the rows of one table by what the undo does with them.
type TableOutcome struct {
	snapshot.TableID
	Insert int `json:"insert"`
	Update int `json:"update"`
	Delete int `json:"delete"`
	// Done are the rows that are as before the mistake already.
	Done      int       `json:"done"`
	LeftAlone []LeftRow `json:"leftAlone"`
	// Triggers is true if the table has any. The undo fires none, but its SQL would.
	Triggers bool `json:"triggers,omitempty"`
}

// Pending returns how many rows the undo changes.
func (o TableOutcome) Pending() int { return o.Insert + o.Update + o.Delete }

// LeftRow is a row that the undo leaves alone.
type LeftRow struct {
	// Where is an SQL condition for its key, or for all its values if the table has none.
	Where string `json:"where"`
	Why   string `json:"why"`
}

// Outcome returns an entry for each table of the mistake.
func (p *Plan) Outcome() []TableOutcome {
	all := []TableOutcome{}
	for _, t := range p.tables {
		o := TableOutcome{TableID: t.ID(), Triggers: t.triggers, LeftAlone: []LeftRow{}}
		for _, c := range t.changes {
			switch {
			case c.done:
				o.Done++
			case c.conflict != "":
				o.LeftAlone = append(o.LeftAlone, LeftRow{p.identifies(t, cmp.Or(c.after, c.before)), c.conflict})
			case c.after == nil:
				o.Insert++
			case c.before == nil:
				o.Delete++
			default:
				o.Update++
			}
		}
		all = append(all, o)
	}
	return all
}
