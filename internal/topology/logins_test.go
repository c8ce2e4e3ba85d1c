package topology

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

var app = []string{"app@%"}

func withLogins(name string, l Logins) change { return at(name, func(f *Facts) { f.Logins = &l }) }

func TestUnreadableAccountListDoesNotDisqualifyAServer(t *testing.T) {
	assert.False(t, changed(t, withLogins("b", Logins{NoPlugin: app})).Fails("b", ReqLogins))
	p := changed(t, olderAt("a"), withLogins("a", Logins{Open: app}))
	assert.False(t, p.Fails("b", ReqLogins))
	assert.Contains(t, p.LockedOutBy("b"), "unknown")
}

func TestLockedAccountDisqualifiesOnlyIfBothListsWereReadAtTheSameGTIDs(t *testing.T) {
	upTo := func(n int64) gtidset.Set { return gtidset.Span(changed(t).Chain.Servers[0].UUID, 1, n) }
	read := func(before *Logins, l Logins, n int64) *Logins { l.Until = upTo(n); return l.After(before) }
	open, locked := Logins{Open: app}, Logins{Locked: app}
	barred := func(master, replica *Logins) bool {
		return changed(t, withLogins("a", *master), withLogins("b", *replica)).Fails("b", ReqLogins)
	}
	wasOpen, wasLocked := read(nil, open, 10), read(nil, locked, 10)
	assert.True(t, barred(wasOpen, wasLocked))
	assert.False(t, barred(wasOpen, read(wasOpen, locked, 20)), "the master was last read before it locked the account")
	assert.False(t, barred(read(wasLocked, open, 20), wasLocked), "the replica was last read before it unlocked the account")
	assert.True(t, barred(read(read(wasLocked, open, 20), open, 40), read(wasLocked, locked, 30)))
}

func TestMasterAccountsWithoutAuthPluginCauseAWarning(t *testing.T) {
	p := changed(t, withLogins("a", Logins{NoPlugin: app}), withLogins("b", Logins{NoPlugin: app}))
	assert.False(t, p.Fails("b", ReqLogins), "it is no worse")
	if assert.Len(t, p.Warnings(), 1) {
		assert.Contains(t, p.Warnings()[0].Text, "app@% cannot log in at master a")
	}
}

func TestAccountMissingAtAReplicaOnlyCausesAWarning(t *testing.T) {
	master := Logins{Open: []string{"app@%", "billing@%", "monitor@localhost"}}
	p := changed(t, withLogins("a", master), withLogins("b", Logins{Open: app}))
	assert.Nil(t, p.Barred("b", AsMaster|AsReader))
	assert.Contains(t, p.MissingAccounts("b"), ": billing@%, monitor@localhost")
	assert.Equal(t, []Warning{{"missing-accounts", "b", "b lacks accounts of master a, which cannot log in after its promotion: billing@%"}},
		p.Warnings())

	cut := Logins{Open: slices.Repeat(app, MaxAccounts)}
	assert.Empty(t, changed(t, withLogins("a", master), withLogins("b", cut)).Warnings(), "the replica's list is cut short")
	master.Since = gtidset.Span(p.Chain.Servers[0].UUID, 1, 10)
	assert.Empty(t, changed(t, withLogins("a", master), withLogins("b", Logins{Open: app})).Warnings(), "it was read before CREATE USER")
}

func TestAccountCreatedJustBeforeAWatcherStartsIsNotMissing(t *testing.T) {
	read := func(before *Logins, accounts []string, n int64) *Logins {
		return Logins{Open: accounts, Until: gtidset.Span(changed(t).Chain.Servers[0].UUID, 1, n)}.After(before)
	}
	master, replica := read(nil, app, 11), read(nil, nil, 10)
	assert.Empty(t, changed(t, withLogins("a", *master), withLogins("b", *replica)).Warnings())
	assert.Len(t, changed(t, withLogins("a", *master), withLogins("b", *read(replica, nil, 11))).Warnings(), 1)
}
