package restore

import (
	"context"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
)

func TestExportAcceptsOnlySchemaChangesExplainedByBinlog(t *testing.T) {
	type schema = snapshot.Schema
	object := func(kind, create string) schema {
		return schema{Objects: []snapshot.Object{{Kind: kind, Database: "a", Name: "o", Create: create}}}
	}
	trigger := func(table, body string) schema {
		return object("trigger", "CREATE TRIGGER `o` BEFORE INSERT ON `"+table+"` FOR EACH ROW "+body)
	}
	event := func(schedule string) schema {
		return object("event", "CREATE EVENT `o` ON SCHEDULE "+schedule+" PRESERVE ENABLE DO SELECT 1")
	}
	view := func(query string) schema {
		s := object("view", "CREATE VIEW `o` AS "+query)
		s.Tables = []snapshot.Table{{Database: "a", Name: "p"}}
		return s
	}
	child := func(column, parent string) schema {
		return schema{Tables: []snapshot.Table{{Database: "b", Name: "c",
			Create: "(`i` " + column + ", CONSTRAINT `k` FOREIGN KEY (`i`) REFERENCES `a`." + parent + ")"}}}
	}
	account := func(grants ...string) schema {
		return schema{Accounts: []snapshot.Account{{User: "app", Host: "%", Grants: grants}}}
	}
	const execute = "GRANT EXECUTE ON PROCEDURE `a`.`p` TO `app`@`%`"
	for name, c := range map[string]struct { // the binary log names a.p alone
		older, newer schema
		accepted     bool
	}{
		"trigger of a dropped table": {trigger("p", "DO 1"), schema{}, true},
		"trigger of a renamed table": {trigger("p", "DO 1"), trigger("q", "DO 1"), true},
		"trigger of another table":   {trigger("q", "DO 1"), schema{}, false},
		"trigger with another body":  {trigger("p", "DO 1"), trigger("p", "DO 2"), false},
		"new trigger":                {schema{}, trigger("p", "DO 1"), false},
		"renamed parent":             {child("int", "`p` (`id`)"), child("int", "`q` (`id`)"), true},
		"renamed column of a parent": {child("int", "`p` (`id`)"), child("int", "`p` (`n`)"), true},
		"column of a child":          {child("int", "`p` (`id`)"), child("int NOT NULL", "`p` (`id`)"), false},
		"view of a changed table":    {view("select `p`.`i` from `p`"), view("select `a`.`p`.`i` from `p`"), true},
		"view of no table":           {view("select 1"), view("select 2"), false},
		"grant on a dropped routine": {account(execute), account(), true},
		"grant on a new routine":     {account(), account(execute), true},
		"another grant":              {account(execute), account(execute, "GRANT SELECT ON `a`.`p` TO `app`@`%`"), false},
		"expired single event":       {event("AT '2001-01-01 00:00:00' ON COMPLETION NOT"), schema{}, true},
		"expired recurring event":    {event("EVERY 1 DAY ENDS '2001-01-01 00:00:00' ON COMPLETION NOT"), schema{}, true},
		"preserved event":            {event("AT '2001-01-01 00:00:00' ON COMPLETION"), schema{}, false},
		"future event":               {event("AT '2037-01-01 00:00:00' ON COMPLETION NOT"), schema{}, false},
	} {
		s := newShelf(t)
		s.later(t, 33, func(_ *snapshot.Manifest, stored *schema, _ *snapshot.Catalog) { *stored = c.older })
		s.later(t, 35, func(m *snapshot.Manifest, stored *schema, catalog *snapshot.Catalog) {
			losePieces(m, stored, catalog)
			*stored = c.newer
		})
		choice, err := Choose(t.Context(), s.Repository, Wanted{})
		require.NoError(t, err)
		err = choice.compareStored(t.Context(), func(_ context.Context, _ *binlog.History, scope binlog.Scope) (bool, error) {
			return slices.Contains(scope.Tables, snapshot.TableID{Database: "a", Name: "p"}), nil
		}, Options{}, &Result{})
		assert.Equal(t, c.accepted, err == nil, "%s: %v", name, err)
	}
}
