package promotions

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/testenv/stage"
)

func TestPromotionBenchmarkTableShowsEveryRun(t *testing.T) {
	result := func(ms int64) stage.Result {
		return stage.Result{WriteOutageMs: ms, WritesAcked: 100, Phases: []promote.Note{{Ms: ms / 2}}}
	}
	assert.Contains(t, table([]row{{"kill-master", []stage.Result{result(900), result(500), result(700)}}}),
		"| kill-master | 700 ms | 900 ms | 350 ms | 500 700 900 | 300 | 0 |\n")
}
