package changes

import (
	"context"
	"slices"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/failoverd/failoverd/internal/mysql/event"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Dependencies returns how the statements in h make the rows of tables depend on other tables. known is false if a statement may read any.
func Dependencies(ctx context.Context, h *binlog.History) (all []binlog.Dependency, known bool, err error) {
	known = true
	err = h.Play(ctx, gtidset.Set{}, func(e binlog.Event) error {
		switch event.Type(e.Raw) {
		case replication.EXECUTE_LOAD_QUERY_EVENT, replication.INCIDENT_EVENT:
			known = false
		case replication.QUERY_EVENT:
			q, ok := event.ParseQuery(e.Raw)
			if ok && !q.Delimits() && !startsWith(q, "ROLLBACK") {
				var found []binlog.Dependency
				found, ok = dependenciesOf(q)
				all = append(all, found...)
			}
			known = known && ok
		}
		return nil
	})
	return all, known, err
}

// dependenciesOf errs on the side of too many: it takes every word for the name of a table.
func dependenciesOf(q event.Query) (found []binlog.Dependency, known bool) {
	if r := reachOf(q); r != reachTables {
		return nil, r != reachUnknown
	}
	tokens, _ := q.Tokens()
	has := func(words ...string) bool {
		return slices.ContainsFunc(tokens, func(t sqltext.Token) bool { return t.Is(words...) })
	}
	moves := has("RENAME", "EXCHANGE", "UNION")
	if !moves && !has("REFERENCES") {
		return nil, !has("SELECT")
	}
	var named, parents []snapshot.TableID
	databases := []string{q.Database} // a parent without a database is in its child's
	for i := 1; i < len(tokens); i++ {
		isParent, name, in := tokens[i-1].Is("REFERENCES"), tokens[i].Name(), databases
		if i+2 < len(tokens) && tokens[i+1].Is(".") {
			databases, in, name, i = append(databases, name), []string{name}, tokens[i+2].Name(), i+2
		}
		for _, database := range in {
			if id := (snapshot.TableID{Database: database, Name: name}).Lower(); isParent {
				parents = append(parents, id)
			} else if name != "" {
				named = append(named, id)
			}
		}
	}
	if moves {
		parents = append(parents, named...)
	}
	doubleQuoted := slices.ContainsFunc(tokens, func(t sqltext.Token) bool { return t.Text[0] == '"' && t.Name() == "" })
	return []binlog.Dependency{{Tables: named, On: parents}}, !namesIn(q).nonASCII && !doubleQuoted && !has("SELECT")
}

// divertedLetter replaces each letter of the database in the table map of unwanted rows, and a replication filter drops that database.
// A filter on the tables themselves would drop their DDL too.
const divertedLetter = "\x01"

// divertRows returns an event in which the applier ignores the rows of all tables but the wanted ones.
func divertRows(payloads *event.PayloadCodec, raw []byte, wanted func(snapshot.TableID) bool) ([]byte, error) {
	if wanted == nil {
		return raw, nil
	}
	return payloads.Edit(raw, func(raw []byte) bool {
		database, table, is := event.MappedTable(raw)
		return is && !wanted(snapshot.TableID{Database: string(database), Name: string(table)})
	}, func(raw []byte) {
		database, _, _ := event.MappedTable(raw)
		for i := range database {
			database[i] = divertedLetter[0]
		}
	})
}
