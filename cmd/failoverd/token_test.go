package main

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestTokenLsSaysThatThereAreNone(t *testing.T) {
	_, none, _ := newShell(t).run("token ls")
	assert.Contains(t, none, "There are no tokens")
}
