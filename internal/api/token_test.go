package api_test

import (
	"crypto/rand"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
)

func TestEnrollmentTokenIsOneShellSafeWord(t *testing.T) {
	for _, token := range []api.Token{
		{Roles: []journal.HostRole{journal.WatcherHost}, Endpoints: []string{"[fe80::1%eth0]:7480", "w2.example.net:7480"}},
		{Roles: []journal.HostRole{journal.DumpHost, journal.WebHost}, Product: "shop-2.eu_1", Endpoints: []string{"10.0.0.1:7480"}},
	} {
		token.Pin, token.Secret = api.Pin([]byte("a CA")), rand.Text()
		assert.Regexp(t, `^[\w/+.,:%-]+$`, token.Text())
		read, err := api.ParseToken(" " + token.Text() + "\r\n")
		require.NoError(t, err)
		assert.Equal(t, token, read)
	}
}

func TestErrorForMalformedEnrollmentTokenOmitsItsSecret(t *testing.T) {
	token := api.Token{Roles: []journal.HostRole{journal.WebHost}, Endpoints: []string{"w1:7480"}, Pin: api.Pin(nil), Secret: rand.Text()}
	text := token.Text()
	for name, damaged := range map[string]string{
		"empty":           "",
		"cut off":         text[:len(text)-1],
		"wrapped":         text[:40] + "\n" + text[40:],
		"with a command":  "failoverd enroll " + text,
		"twice":           text + "\n" + text,
		"unknown role":    strings.Replace(text, "/web/", "/operator/", 1),
		"two MySQL roles": strings.Replace(text, "/web/", "/database+dump/", 1),
		"no port":         strings.Replace(text, ":7480", "", 1),
	} {
		_, err := api.ParseToken(damaged)
		require.Error(t, err, name)
		assert.NotContains(t, err.Error(), token.Secret[:20], name)
	}
}
