package topology

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestAdviceUsesTheServersOwnVariableNames(t *testing.T) {
	oldPlugin := func(f *Facts) {
		f.Aliases = map[string]string{"rpl_semi_sync_replica_enabled": "rpl_semi_sync_slave_enabled"}
	}
	unmet := changed(t, at("b", oldPlugin), breaches["boots-unarmed"]).Unmet("b")
	require.Len(t, unmet, 1)
	assert.Equal(t, "SET PERSIST_ONLY rpl_semi_sync_slave_enabled = OFF", unmet[0].Mend)

	dump := changed(t).Chain.Servers[3].UUID
	_, why := changed(t, at("d", oldPlugin), stranger, at("a", func(f *Facts) { f.Replicas[0].UUID = dump })).Protection()
	assert.Contains(t, why, "run SET PERSIST rpl_semi_sync_slave_enabled = OFF")

	_, why = changed(t, stranger).Protection()
	assert.Contains(t, why, "slave for replica", "the plugins of an outsider are not known")
}

func TestAdviceForUnseenServerUsesLastKnownVariableNamesOrBoth(t *testing.T) {
	const name, alias = "rpl_semi_sync_source_enabled", "rpl_semi_sync_master_enabled"
	lost := changed(t, at("a", func(f *Facts) { f.Aliases = map[string]string{name: alias} }),
		sighted("a", func(s *Sighting) { s.Contact, s.FactsAge = Refused, Duration(time.Hour) }),
		func(c *Case) { c.Settled = Duration(time.Minute) })
	facts, _ := lost.Facts("a")
	require.Nil(t, facts, "they are from before the last plan")
	assert.Equal(t, alias, lost.Spell("a", name)+lost.SpellingHint("a"))

	never := changed(t, sighted("a", func(s *Sighting) { s.Contact, s.Facts = Refused, nil }))
	assert.Equal(t, name, never.Spell("a", name))
	assert.Contains(t, never.SpellingHint("a"), "master for source")
}
