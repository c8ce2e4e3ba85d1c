package hosts

import (
	"errors"
	"slices"
	"strings"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
)

// refused requires that a command fails and gives a reason.
func (t *trial) refused(h *Host, command, reason string) {
	t.Helper()
	said, err := t.try(h, command)
	require.Error(t, err, "%s# %s\n%s", h.Name, command, said)
	assert.Contains(t, strings.Join(strings.Fields(said), " "), reason)
}

func badTokens(t *trial) {
	tokens := tokensIn(t.run(t.db(1), initCommand))
	require.Len(t, tokens, 3)
	expired := t.token("--role database --for 1s")
	t.run(t.db(2), "failoverd enroll --yes "+tokens[0])

	// The watcher of another installation once had the address that db1 has now.
	t.run(t.db(4), `export $KEYS; failoverd init --yes --store "${STORE/\?/-other?}"`)
	foreign, err := api.ParseToken(t.run(t.db(4), "failoverd token create --role database --product shop 2>/dev/null"))
	require.NoError(t, err)
	foreign.Endpoints = []string{t.db(1).Address + ":7480"}

	revoked, err := api.ParseToken(t.token("--role database"))
	require.NoError(t, err)
	t.run(t.db(1), "failoverd token revoke "+revoked.ID())

	h := t.db(3)
	before := t.hostState(h)
	for _, bad := range []struct{ arguments, reason string }{
		{tokens[0], "was used by db2"},
		{expired, "expired at"},
		{foreign.Text(), "for another installation"},
		{t.token("--role web") + " --role database", "is for the role web, not for database"},
		{strings.Replace(t.token("--role web"), "/web/", "/watcher/", 1), "is for the role web, not for watcher"},
		{revoked.Text(), "was revoked"},
	} {
		t.refused(h, "failoverd enroll --yes "+bad.arguments, bad.reason)
		assert.Equal(t, before, t.hostState(h), bad.reason)
		t.awaitScript(t.db(1), "failoverd history --number 100 | tr -s ' \n' ' ' | grep '"+bad.reason+"'")
	}

	t.run(h, "failoverd enroll --dry-run "+tokens[1])
	assert.Equal(t, before, t.hostState(h), "a dry run")
	t.run(h, "echo "+tokens[1]+" | failoverd enroll --yes -")
	assert.NotEqual(t, before, t.hostState(h), "a good token")
}

func revokedCertificate(t *trial) {
	const bob = "FAILOVERD_CERT=/mnt/files/bob.crt FAILOVERD_KEY=/mnt/files/bob.key "
	t.run(t.desk(), "cd /mnt/files; failoverd tls cert --role operator --name bob; "+bob+"failoverd switchover shop --dry-run")
	t.run(t.desk(), "failoverd tls revoke /mnt/files/bob.crt --reason left --yes")
	for _, watcher := range t.site.Hosts[:3] {
		t.awaitScript(t.desk(), "! "+bob+"failoverd status --endpoints "+watcher.Address+":7480")
	}
	t.refused(t.desk(), bob+"failoverd switchover shop --yes", "revoked")
	t.await("the refusal in the history", func() error {
		ofBob := func(e journal.Entry) bool { return e.What == journal.WhatRefused && strings.Contains(e.To, "bob") }
		if !slices.ContainsFunc(t.history(), ofBob) {
			return errors.New("it is not there")
		}
		return nil
	})
	t.assertPromotions()
}
