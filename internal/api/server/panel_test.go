package server_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/test/apitest"
)

func TestPanelLinkRequestsAreValidated(t *testing.T) {
	_, url := serve(t)
	for body, want := range map[string]string{
		`{"role":"root"}`:            "not viewer, operator or admin",
		`{"for":"a week"}`:           "not a duration",
		`{"for":"10000h"}`:           "at most 30 days",
		`{"role":"admin","name":""}`: "",
	} {
		if want == "" {
			assert.Contains(t, into[api.LinkReply](t, "POST", url+"/v1/panel/links", body).URL, "/login?link=")
			continue
		}
		assert.Contains(t, refusal(t, "POST", url+"/v1/panel/links", body, http.StatusBadRequest).Message, want)
	}
	refusal(t, "POST", url+"/v1/panel/links", `{"products":["nope"]}`, http.StatusNotFound)
	refusal(t, "DELETE", url+"/v1/panel/sessions/nope", "", http.StatusNotFound)
}

func TestOnlyWatchersMayActOnBehalfOfPanelUser(t *testing.T) {
	serverTLS, clients := certificates(t)
	b := apitest.New()
	b.AddShop("shop")
	addr := serveTLS(t, serverTLS, apitest.NewHandler(b, apitest.Options{}))
	for role, want := range map[string]string{"watcher": "Ada", "operator": "the-operator"} {
		client, err := api.NewClient([]string{addr}, clients[role])
		require.NoError(t, err)
		_, err = client.Pause(api.OnBehalfOf(t.Context(), "Ada"), "shop", api.PauseRequest{Reason: "x"})
		require.NoError(t, err)
		entries := b.State().History
		assert.Equal(t, want, entries[len(entries)-1].Actor, role)
		assert.Equal(t, api.ViaPanel, entries[len(entries)-1].Via)
		if role == "operator" {
			_, err = client.OpenSession(t.Context(), api.SessionRequest{Session: journal.Session{Hash: "x"}})
			assert.ErrorContains(t, err, "may not do this", "only watchers know whom they let in")
		}
	}
}
