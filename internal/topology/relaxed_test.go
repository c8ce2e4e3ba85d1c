package topology

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestSyncsThatAnAbortedFailoverSwitchedOffDoNotCountAgainstTheLastProtection(t *testing.T) {
	for relaxed, held := range map[string]bool{"this run": true, "an earlier run": false, "": false} {
		c := changed(t, together(set("b", "sync_binlog", "0"), at("b", func(f *Facts) { f.Process = "this run" }))).Case
		c.Chain.Servers[1].Relaxed = relaxed
		p := c.Assess()
		last, _ := p.LastProtection()
		assert.Equal(t, held, last.Held, "relaxed in %q: %s", relaxed, last.Why)
		assert.True(t, c.Assess().Fails("b", "sync-binlog"), "the present facts stay as they are")
	}
}
