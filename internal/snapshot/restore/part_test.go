package restore

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
)

// unstartable is a TemporaryServers whose server fails to start.
type unstartable struct{ err error }

func (unstartable) Defines(context.Context, *binlog.History, binlog.Scope) (bool, error) {
	return false, nil
}

func (unstartable) Dependencies(context.Context, *binlog.History) ([]binlog.Dependency, bool, error) {
	return nil, true, nil
}

func (u unstartable) Start(context.Context, map[string]string, Size) (TemporaryServer, error) {
	return nil, u.err
}

// chooseShop chooses a snapshot with a database, a view and an account, and a binary log after it.
func chooseShop(t *testing.T) Choice {
	t.Helper()
	s := newShelf(t)
	s.later(t, 35, func(_ *snapshot.Manifest, schema *snapshot.Schema, _ *snapshot.Catalog) {
		schema.Databases, schema.Accounts = []snapshot.Database{{Name: "shop"}}, []snapshot.Account{{User: "app", Host: "%"}}
		schema.Objects = []snapshot.Object{{Kind: "view", Database: "shop", Name: "v"}}
	})
	c, err := Choose(t.Context(), s.Repository, Wanted{})
	require.NoError(t, err)
	return c
}

func TestFailedPartRestoreNamesTheCauseAndLeavesTargetUntouched(t *testing.T) {
	c, target, servers := chooseShop(t), &pretender{}, unstartable{errors.New("no mysqld")}
	_, err := c.RestorePart(t.Context(), Selection{Tables: []snapshot.TableID{itemTable.ID()}}, target, servers, Options{})
	assert.EqualError(t, err, "at that point the backup holds no table shop.items")
	_, err = c.RestorePart(t.Context(), Selection{Databases: []string{"crm"}}, target, servers, Options{})
	assert.EqualError(t, err, "at that point the backup holds no database crm")
	_, err = c.RestorePart(t.Context(), Selection{Databases: []string{"shop"}}, target, servers, Options{})
	assert.EqualError(t, err, "temporary server: no mysqld")
	assert.ErrorIs(t, err, servers.err)
	assert.Zero(t, target.job)
}

func TestAccountsAreRestoredWithoutDataOrGTIDs(t *testing.T) {
	target := &pretender{}
	require.NoError(t, chooseShop(t).RestoreAccounts(t.Context(), target, Options{}))
	assert.Equal(t, snapshot.Schema{Accounts: []snapshot.Account{{User: "app", Host: "%"}}}, target.job.Schema)
	assert.Empty(t, target.job.GTIDs.String(), "a chain would take the server for a whole copy")
	assert.True(t, target.finished)
}

func TestPartRestoreKeepsOnlyNotesAboutSelectedObjects(t *testing.T) {
	part := Selection{Databases: []string{"crm"}, Tables: []snapshot.TableID{itemTable.ID()}}
	for subject, kept := range map[string]bool{
		"view crm.v": true, "event crm.nightly": true, "trigger crm.t": true, "trigger shop.t": true,
		"view shop.v": false, "trigger other.t": false, "account crm": false, "": false,
	} {
		assert.Equal(t, kept, noteConcerns(snapshot.Note{Of: subject}, part, nil), subject)
	}
}

func TestKeyThatTheTemporaryServerRefusedIsNamedForRestoredTables(t *testing.T) {
	part := Selection{Tables: []snapshot.TableID{{Database: "a", Name: "towns"}}, Databases: []string{"b"}}
	for table, named := range map[string]bool{"a.towns": true, "b.t": true, "a.other": false, "bb.t": false} {
		assert.Equal(t, named, noteConcerns(snapshot.Note{Of: "table " + table, Key: "fk"}, part, nil), table)
		assert.Equal(t, named, noteConcerns(snapshot.Note{Of: "table " + table, Doubt: true}, part, nil), "wrong rows in "+table)
	}
}
