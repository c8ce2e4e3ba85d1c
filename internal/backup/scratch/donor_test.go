package scratch

import (
	"maps"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestClonerRejectsUnmetPreconditions(t *testing.T) {
	good := map[string]string{"clone_max_concurrency": "16", "clone_block_ddl": "OFF", "gtid_mode": "ON", "version": "8.4.2"}
	without := func(name string) donorInfo {
		d := donorInfo{variables: maps.Clone(good), bytes: 10e9}
		delete(d.variables, name)
		return d
	}
	c := Cloner{Dir: "/base"}
	assert.NoError(t, c.checkPreconditions(without(""), "8.4.6", 14e9))
	assert.ErrorContains(t, c.checkPreconditions(without(""), "8.4.6", 12e9), "/base has 12000 MB free, and a physical base needs 13073 MB")
	assert.ErrorContains(t, c.checkPreconditions(without(""), "9.7.0", 14e9), "base.mysqld")
	assert.ErrorContains(t, c.checkPreconditions(without("clone_max_concurrency"), "8.4.6", 14e9), "no clone plugin")
	assert.ErrorContains(t, c.checkPreconditions(without("clone_block_ddl"), "8.4.6", 14e9), "holds up the applier")
	assert.ErrorContains(t, c.checkPreconditions(without("gtid_mode"), "8.4.6", 14e9), "gtid_mode")
}

func TestCheckExaminesDonorUnlessCloneIsRunning(t *testing.T) {
	c := Cloner{Dir: t.TempDir(), Product: "shop"}
	c.Donor.Addr = "[::1]:3306" // it is refused before any connection
	require.ErrorContains(t, c.Check(t.Context()), "CLONE takes no IPv6 address")
	w, err := c.claim()
	require.NoError(t, err, "the check has released the directory")
	assert.NoError(t, c.Check(t.Context()))
	assert.DirExists(t, w.dir)
	require.NoError(t, w.release())
}
