package arch

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestMainPackageHasUnder400Lines(t *testing.T) {
	lines := 0
	for _, s := range everyGo(t) {
		if s.dir() == "cmd/failoverd" && !s.isTest() {
			lines += s.lines()
		}
	}
	assert.Positive(t, lines)
	assert.Less(t, lines, 400, "a command belongs below internal/cli")
}

func TestPackagesHaveAtMost50Files(t *testing.T) {
	files := map[string]int{}
	for _, s := range everyGo(t) {
		if !s.isTest() {
			files[s.dir()]++
		}
	}
	// The rules and their facts use hundreds of each other's names, and the simulator is one world.
	delete(files, "internal/topology")
	delete(files, "internal/test/sim")
	for dir, count := range files {
		assert.LessOrEqual(t, count, 50, "%s: give each package one job", dir)
	}
}
