package products

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestAssignmentMayHaveBlanksAroundItsSign(t *testing.T) {
	for typed, want := range map[string]string{
		"a = 1 b = 2": "a=1 b=2", "a =1 b= 2": "a=1 b=2", "a = x=off b=2": "a=x=off b=2", "a b": "a b",
		"a= b=2": "a= b=2", "a= b = 2": "a= b=2", "a =": "a=", "a=1 b": "a=1 b", "= 1": "=1",
	} {
		assert.Equal(t, strings.Fields(want), joinAssignments(strings.Fields(typed)), typed)
	}
	assert.Equal(t, []string{"a=", "b=2"}, joinAssignments([]string{"a", "=", "", "b=2"}))
}
