package topology

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestLinkWithInactiveSemiSyncIsRestartedOnlyIfItsSourceHasThePlugin(t *testing.T) {
	inactive := at("c", func(f *Facts) { f.Link.SemiSyncInactive = true })
	for _, installed := range []bool{true, false} {
		match, _ := replicaAstray(changed(t, inactive, at("b", func(f *Facts) { f.Source.Installed = installed })))
		assert.Equal(t, installed, match.why == "c has semi-sync enabled, but connected without it", match.why)
	}
}
