package sim

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestLargeCommitPromotesNobody(t *testing.T) {
	t.Parallel()
	assert.Zero(t, playSeeds(t, 20, Options{Policy: "write probes", Scenario: "large commit"}).Promotions)
	for _, other := range []string{"candidate killed", "leader crashes", "master killed", "master restarted"} {
		playAll(t, Options{Policy: "write probes", Scenario: "large commit + " + other}, 10)
	}
}
