package doctor

import (
	"context"
	"database/sql"
	"fmt"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
)

// Names of the requirements for a server that joins a chain. Callers compare Finding.Requirement with them.
const (
	// FirstCopy is unmet if the server has none of the chain's transactions. A clone of another server will replace its data.
	FirstCopy = topology.ReqFirstCopy
	// ForeignData is unmet if the server has tables but none of the chain's transactions. The data may be somebody else's.
	ForeignData = topology.ReqForeignData
	// Errant is unmet if the server has transactions that the master never had.
	Errant = topology.ReqErrant
)

// databasesSQL lists up to ten user databases (not failoverd's) with their table counts. It needs MySQL 8.0 and any table privilege.
const databasesSQL = `SELECT TABLE_SCHEMA, COUNT(*) FROM information_schema.TABLES
 WHERE TABLE_SCHEMA NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema', 'failoverd') GROUP BY 1 ORDER BY 1 LIMIT 10`

// listDatabases returns up to ten user databases, each with its number of tables.
func listDatabases(ctx context.Context, cn *sql.Conn) (found []string, err error) {
	var name string
	var tables int
	err = conn.EachRow(ctx, cn, databasesSQL, []any{&name, &tables}, func() {
		found = append(found, fmt.Sprintf("%s (%d tables)", name, tables))
	})
	return found, err
}

// isOutOrQuarantined reports whether the server is out of rotation or quarantined. Only such a server can be new to the chain.
func isOutOrQuarantined(s topology.Server) bool {
	return s.Standing == topology.Out || s.Standing == topology.Quarantined
}

// newServerFinding returns a finding and true if s is new: out of rotation, not due for a rebuild, and sharing no GTID with a live master.
// The finding is ForeignData if s has user databases (tables). Otherwise it is FirstCopy, and names the clone donor or why there is none.
func newServerFinding(chain topology.Chain, facts map[string]topology.Facts, s topology.Server, tables []string) (Finding, bool) {
	f, master := facts[s.Name], facts[chain.Master()]
	_, known := facts[chain.Master()]
	if !known || !isOutOrQuarantined(s) || s.CloneMark != "" || !f.Held().Common(master.Executed).Empty() {
		return Finding{}, false
	}
	at := newServerContext(chain, s)
	if len(tables) > 0 {
		return at.unmet(ForeignData, strings.Join(tables, ", ")+", and nothing of this chain"), true
	}
	donor, against := chooseDonor(chain, facts, s, master)
	if against != "" {
		first := at.unmet(FirstCopy, "holds nothing of this chain, and no server can be cloned")
		first.Why = against
		return first, true
	}
	first := at.warning(FirstCopy, "holds nothing of this chain")
	first.Why, first.Mend = "a clone of "+donor+" takes the place of its data", ""
	return first, true
}

// chooseDonor returns the name of the server that s would be cloned from, or "". against is the reason if the policy or a check forbids the
// clone. facts holds each server's status by name, and master the master's.
func chooseDonor(chain topology.Chain, facts map[string]topology.Facts, s topology.Server, master topology.Facts) (donor, against string) {
	if chain.Policy.Rebuild == topology.RebuildNever {
		return "", "the policy says rebuild: never"
	}
	order := topology.Replacement{Chain: chain, Target: s.Name, Facts: facts, Lag: topology.MaxAckerBacklog}
	order.Saved = chain.Errants().At(s, facts[s.Name], master).Minus(facts[s.Name].Purged)
	for _, seat := range []topology.Seat{topology.Dump, topology.Slave, topology.Candidate, topology.Master} {
		for _, other := range chain.Servers {
			if _, answers := facts[other.Name]; other.Seat != seat || other.Standing != topology.In || !answers {
				continue
			}
			order.Source = other.Name
			objections := order.Objections()
			if len(objections) == 0 {
				return other.Name, ""
			}
			against = topology.JoinObjections(objections)
		}
	}
	return "", against
}
