package config

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestHookSettingsAreLoadedAndValidated(t *testing.T) {
	var c Config
	require.NoError(t, parse(t, []byte(good+"hooks: [{name: warm, moment: after, command: [/bin/warm, -v]}]\n"), "/", &c))
	assert.Equal(t, []Hook{{Name: "warm", Moment: "after", Kinds: Promotions, Command: []string{"/bin/warm", "-v"},
		Timeout: 5 * time.Second}}, c.Hooks)

	for _, c := range []struct{ hook, says string }{
		{"{moment: after, command: [/bin/a]}", "needs a name"},
		{"{name: a, command: [/bin/a]}", "needs a moment"},
		{"{name: a, moment: during, command: [/bin/a]}", "\"during\" is not"},
		{"{name: a, moment: after}", "and a command"},
		{"{name: a, moment: after, command: /bin/a -v}", "want a list"},
		{"{name: a, moment: after, command: [a]}", "is not the whole path"},
		{"{name: a, moment: after, command: [/bin/a], timeout: 2m}", "2m0s is not a time of up to 1m0s"},
		{"{name: a, moment: after, command: [/bin/a], required: true}", "can stop a switchover"},
		{"{name: a, moment: after, command: [/bin/a], kinds: [switchover, rebuild]}", "hooks[0].kinds[1]: \"rebuild\" is not"},
		{"{name: a, moment: after, command: [/bin/a]}, {name: a, moment: after, command: [/bin/a]}", "two hooks have the name"},
	} {
		err := parse(t, []byte(good+"hooks: ["+c.hook+"]\n"), "/", new(Config))
		require.ErrorContains(t, err, c.says, c.hook)
		assert.ErrorContains(t, err, "file.yaml:16: ", "the line")
	}
}
