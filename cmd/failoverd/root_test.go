package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestShellCompletionOffersProductsAndTheirServers(t *testing.T) {
	s := newShell(t)
	s.backend.AddShop("blog")
	offers := func(line string) []string {
		_, out, _ := s.run("__complete " + line)
		names, _, _ := strings.Cut(out, ":")
		return strings.Fields(names)
	}
	assert.Equal(t, []string{"blog", "shop"}, offers("status s"), "the shell chooses by the beginning")
	assert.Equal(t, []string{"blog", "shop"}, offers("server maintenance s"))
	assert.Equal(t, []string{"db1", "db2", "db3", "db4"}, offers("server maintenance shop d"))
	assert.Empty(t, offers("server maintenance wiki d"))
	assert.Empty(t, offers("server maintenance shop db1 d"))
}
