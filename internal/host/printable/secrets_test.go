package printable

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestSecretsAreHiddenAndWhatLooksLikeThemStays(t *testing.T) {
	pin := strings.Repeat("A", 52)
	for text, want := range map[string]string{
		"open fd1/web/w1:7480/" + pin + "/ABCDEFGHIJKLMNOPQRSTUVWXYZ: no such file": "open fd1/web/w1:7480/" + pin + "/(hidden): no such file",
		`"AGE-SECRET-KEY-PQ-1QQQQQQQQQQ" is wrong`:                                  `"AGE-SECRET-KEY-PQ-1(hidden)" is wrong`,
		`"-----BEGIN EC PRIVATE KEY-----\nMHcCAQEEIB+/ABCDEFGH\n-----END"`:          `"-----BEGIN EC PRIVATE KEY-----(hidden)-----END"`,
		`parse "s3://AKIA:a/b@c@bucket/x": invalid port`:                            `parse "s3://AKIA:(hidden)@bucket/x": invalid port`,
		"https://a.example/c?sv=1&sig=abc%3D&se=2":                                  "https://a.example/c?sv=1&sig=(hidden)&se=2",
		"https://hooks.slack.com/services/T0/B0/xyz is no file":                     "https://hooks.slack.com/services/(hidden) is no file",
	} {
		assert.Equal(t, want, WithoutSecrets(text))
	}
	for _, text := range []string{"write smtp://USER:PASSWORD@HOST:587?from=a@b", "mysql_native_password=ON", "a token begins with fd1/, as",
		"https://w1:7480/v1/products denied 'app'@'%'", "https://w1:7480/v1/sessions/ada@example.net", "smtp://mail:587?from=a@b",
		"LoadCredential=probe:/etc/probe"} {
		assert.Equal(t, text, WithoutSecrets(text))
	}
}

func TestPasswordOfALoginOnTheCommandLineIsHiddenWithoutItsShape(t *testing.T) {
	known := SecretsIn([]string{"--into", "root:hunter2@db9", "--reason", "see: ada@example.net"})
	assert.Equal(t, "lookup tcp/(hidden)@db9 for ada", WithoutSecrets("lookup tcp/hunter2@db9 for ada", known...))
}
