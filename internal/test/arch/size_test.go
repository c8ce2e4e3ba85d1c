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
