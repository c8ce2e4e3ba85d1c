package summary_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/summary"
)

func TestLowDiskSpaceGivesTheOperatorATask(t *testing.T) {
	s := newShop(t, "healthy/all-well")
	s.change = func(situation *summary.Situation) { situation.LowDisks = []summary.LowDisk{{Name: "a"}} }
	do := s.summary().Do
	assert.True(t, do.Needed)
	assert.Contains(t, s.text(), "a is low on disk space")
}
