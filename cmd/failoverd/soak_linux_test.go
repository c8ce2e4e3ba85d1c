package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/testenv/soak"
)

// outsideTheSoak has the commands without a row in the soak, by their reason.
var outsideTheSoak = map[string][]string{
	"it changes nothing at a site": {"status", "topology", "history", "explain", "errant", "followers", "sessions", "panel", "report", "wait",
		"adopt", "inventory", "passwords show", "backup ls", "backup show", "backup verify", "backup log", "backup export", "watchers",
		"token ls", "host ls", "grants", "tls show", "tls revoked", "store policy", "notify ls", "version", "man", "check"},
	"it only tries something, and takes that back":   {"store check", "notify test"},
	"each deployment runs it":                        {"init", "serve", "follow", "guard", "tls cert"},
	"the judge runs it after each round":             {"backup restore"},
	"only a site that is set up with files needs it": {"tls ca", "tls issuer", "tls renew", "key generate", "watchers add", "watchers remove"},
	"it needs a second site: testenv/sites":          {"peer set", "peer exercise", "peer rejoin", "peer remove"},
	"it follows a disaster, which has its own scenario on hosts or end-to-end test": {"watchers recover", "watchers bootstrap",
		"backup undelete"},
}

func TestEveryCommandThatChangesSomethingHasARowInTheSoak(t *testing.T) {
	var excused []string
	for _, names := range outsideTheSoak {
		excused = append(excused, names...)
	}
	rows := soak.Hosts.List() + soak.Stage.List()
	var found []string
	cli.WalkCommands(newRootCommand(&cli.Kit{}), func(cmd *cobra.Command) {
		name, asksWatchers := strings.TrimPrefix(cmd.CommandPath(), "failoverd "), cmd.Flags().Lookup("endpoints") != nil
		hidden := cmd.Hidden || cmd.HasParent() && cmd.Parent().Hidden
		if hidden || cmd.HasSubCommands() && !asksWatchers {
			return
		}
		found = append(found, name)
		hasRow := regexp.MustCompile(`failoverd ` + name + `[ ,:\n]`).MatchString(rows)
		assert.True(t, hasRow || slices.Contains(excused, name), "%s needs a row in testenv/soak, or a reason in outsideTheSoak", name)
	})
	assert.Subset(t, found, excused)
}
