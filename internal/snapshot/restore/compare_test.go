package restore

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/snapshot"
)

func TestCompareSchemasReportsEachDifference(t *testing.T) {
	schema := func() snapshot.Schema {
		return snapshot.Schema{
			Databases: []snapshot.Database{{Name: "d", Create: "CREATE DATABASE d"}},
			Tables:    []snapshot.Table{{Database: "d", Name: "t", Create: "CREATE TABLE t", Proof: "a"}},
			Objects: []snapshot.Object{
				{Kind: "event", Database: "d", Name: "e", Create: "CREATE EVENT e ON SCHEDULE EVERY 1 DAY DISABLE ON REPLICA DO x", Asleep: true},
				{Kind: "view", Database: "d", Name: "v", Create: "CREATE VIEW v", Charset: "latin1"},
			},
			Accounts: []snapshot.Account{{User: "u", Host: "%", Create: "CREATE USER u IDENTIFIED BY 'hash'",
				Grants: []string{"GRANT a", "GRANT b"}}},
		}
	}
	for name, c := range map[string]struct {
		change func(*snapshot.Schema)
		want   []string
	}{
		"the same":            {func(*snapshot.Schema) {}, nil},
		"the order of grants": {func(s *snapshot.Schema) { s.Accounts[0].Grants = []string{"GRANT b", "GRANT a"} }, nil},
		"an event that was awakened": {func(s *snapshot.Schema) {
			s.Objects[0].Create = "CREATE EVENT e ON SCHEDULE EVERY 1 DAY ENABLE DO x"
		}, nil},
		"an event that does another": {func(s *snapshot.Schema) {
			s.Objects[0].Create = "CREATE EVENT e ON SCHEDULE EVERY 1 DAY ENABLE DO y"
		}, []string{"event d.e differs"}},
		"settings are the server's own": {func(s *snapshot.Schema) { s.Settings = map[string]string{"port": "1"} }, nil},
		"a database less":               {func(s *snapshot.Schema) { s.Databases = nil }, []string{"database d is missing"}},
		"a table": {func(s *snapshot.Schema) { s.Tables[0].Create = "CREATE TABLE other" },
			[]string{`table d.t differs: "CREATE TABLE other", should be "CREATE TABLE t"`}},
		"a text lost in the snapshot": {func(s *snapshot.Schema) {
			s.Tables[0].Proof = "b"
		}, []string{"table d.t is not defined as on the server that was backed up"}},
		"a counter": {func(s *snapshot.Schema) { s.Tables[0].AutoIncrement = 7 }, []string{"table d.t differs"}},
		"a charset": {func(s *snapshot.Schema) { s.Objects[1].Charset = "utf8mb4" }, []string{"view d.v differs"}},
		"a grant less": {func(s *snapshot.Schema) { s.Accounts[0].Grants = s.Accounts[0].Grants[:1] },
			[]string{`account u@% differs: "GRANT b" is missing`}},
		"a grant more": {func(s *snapshot.Schema) { s.Accounts[0].Grants = append(s.Accounts[0].Grants, "GRANT c") },
			[]string{`"GRANT c" is unexpected`}},
		"an account more": {func(s *snapshot.Schema) { s.Accounts = append(s.Accounts, snapshot.Account{User: "x", Host: "%"}) },
			[]string{"account x@% is not in the snapshot"}},
		"the drill's own account": {func(s *snapshot.Schema) {
			s.Accounts = append(s.Accounts, snapshot.Account{User: "drill", Host: "h"})
		}, nil},
		"a password, which is not shown": {func(s *snapshot.Schema) { s.Accounts[0].Create = "CREATE USER u IDENTIFIED BY 'other'" },
			[]string{"account u@% differs: \"CREATE USER with the fingerprint"}},
	} {
		t.Run(name, func(t *testing.T) {
			have := schema()
			c.change(&have)
			got := CompareSchemas(schema(), have, "drill@h")
			assert.Len(t, got, len(c.want), got)
			for i := range min(len(got), len(c.want)) {
				assert.Contains(t, got[i].String(), c.want[i])
			}
			assert.NotContains(t, fmt.Sprint(got), "hash")
		})
	}
}

func TestSemicolonAtTheEndOfATriggerIsNoDifference(t *testing.T) {
	with := func(body string) snapshot.Schema {
		return snapshot.Schema{Objects: []snapshot.Object{{Kind: "trigger", Name: "t", Create: body, Proof: snapshot.Fingerprint(body)}}}
	}
	assert.Empty(t, CompareSchemas(with("SET NEW.a = 0;"), with("SET NEW.a = 0")))
	assert.NotEmpty(t, CompareSchemas(with("SET NEW.a = 0;"), with("SET NEW.a = 1")))
}
