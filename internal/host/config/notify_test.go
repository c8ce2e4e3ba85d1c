package config

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestNotifySettingsAreLoadedAndValidated(t *testing.T) {
	t.Setenv("CHAT_URL", "https://chat.example/T0000/hunter2")
	t.Setenv("NO_URL", "chat.example/hunter2")
	var c Config
	require.NoError(t, parse(t, []byte(good+`notify:
  - {name: own, url: {env: CHAT_URL}}
  - {name: oncall, format: pagerduty, url: {env: CHAT_URL}, routingKey: {file: key}}
  - {name: chat, format: slack, url: {file: url}, news: [failover], products: [shop]}
`), "/etc", &c))
	assert.Equal(t, append(append([]string{}, News...), Planned...), c.Notify[0].News)
	assert.Equal(t, "json", c.Notify[0].Format)
	assert.Equal(t, News, c.Notify[1].News, "nobody is woken for what was planned")
	assert.Equal(t, "/etc/key", c.Notify[1].RoutingKey.File)
	assert.Equal(t, []string{"failover"}, c.Notify[2].News)

	for _, c := range []struct{ receiver, says string }{
		{"{url: {env: CHAT_URL}}", "needs a name"},
		{"{name: a}", "notify[0]: the receiver a needs a url"},
		{"{name: a, url: \"https://chat.example/hunter2\"}", "a secret does not belong in this file"},
		{"{name: a, url: {env: NO_URL}}", "notify[0].url: the secret is not a URL"},
		{"{name: a, url: {env: CHAT_URL, file: b}}", "one of file, env and credential"},
		{"{name: a, url: {env: CHAT_URL}, format: xml}", "notify[0].format: \"xml\" is not"},
		{"{name: a, url: {env: CHAT_URL}, format: pagerduty}", "notify[0]: the receiver a needs a routingKey"},
		{"{name: a, url: {env: CHAT_URL}, routingKey: {env: CHAT_URL}}", "only the format pagerduty"},
		{"{name: a, url: {env: CHAT_URL}, news: [failover, weather]}", "notify[0].news[1]: \"weather\" is no kind of news"},
		{"{name: a, url: {env: CHAT_URL}}, {name: a, url: {env: CHAT_URL}}", "two receivers have the name"},
		{"{name: a, url: {env: CHAT_URL}, colour: red}", "colour"},
	} {
		err := parse(t, []byte(good+"notify: ["+c.receiver+"]\n"), "/", new(Config))
		require.ErrorContains(t, err, c.says, c.receiver)
		assert.NotContains(t, err.Error(), "hunter2")
		if c.says != "a secret does not belong in this file" { // its line is not repeated
			assert.ErrorContains(t, err, "file.yaml:16: ", "the line")
		}
	}
}
