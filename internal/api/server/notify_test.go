package server_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/test/apitest"
)

// postman has two receivers, of which one takes no message.
type postman struct{}

func (postman) Names() []string { return []string{"chat", "pager"} }

func (postman) Test(_ context.Context, names []string) (out []api.Delivery) {
	for _, name := range names {
		d := api.Delivery{Target: name, Answer: "200 OK: ok"}
		if name == "pager" {
			d = api.Delivery{Target: name, Error: "it answered 400 Bad Request"}
		}
		out = append(out, d)
	}
	return out
}

func (postman) Counts(count func(target string, delivered, failed uint64)) {
	count("chat", 3, 0)
	count("pager", 0, 7)
}

func TestTrialNotificationGoesToReceiversConfiguredAtLeader(t *testing.T) {
	_, without := serve(t)
	assert.Contains(t, refusal(t, "POST", without+"/v1/notify/test", "", http.StatusConflict).Message, "has no receivers of messages")

	server := httptest.NewServer(apitest.NewHandler(apitest.New(), apitest.Options{Notifier: postman{}}))
	t.Cleanup(server.Close)
	assert.Len(t, into[[]api.Delivery](t, "POST", server.URL+"/v1/notify/test", ""), 2)
	assert.Equal(t, []api.Delivery{{Target: "chat", Answer: "200 OK: ok"}},
		into[[]api.Delivery](t, "POST", server.URL+"/v1/notify/test", `{"target":"chat"}`))
	assert.Contains(t, refusal(t, "POST", server.URL+"/v1/notify/test", `{"target":"chta"}`, http.StatusNotFound).Message,
		`no receiver "chta": there are chat, pager`)

	_, metrics := request(t, "GET", server.URL+"/metrics", "")
	assert.Contains(t, metrics, `failoverd_notifications_total{result="delivered",target="chat"} 3`)
	assert.Contains(t, metrics, `failoverd_notifications_total{result="failed",target="pager"} 7`)
}
