package journal

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestPrintedPasswordsAreHidden(t *testing.T) {
	set := PasswordSet{ControlAccount: "hunter2"}
	for _, holder := range []any{set, PasswordChange{New: set, Files: set}, map[string]Passwords{"shop": {Sets: []PasswordSet{set}}}} {
		text := fmt.Sprintf("%v %+[1]v", holder)
		assert.Contains(t, text, "(passwords)")
		assert.NotContains(t, text, "hunter2")
	}
}
