package server_test

import (
	"encoding/json"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
)

func TestSwitchoverCanBeScheduledForLater(t *testing.T) {
	b, url := serve(t)
	path := url + "/v1/products/shop/switchover"
	ask := func(change func(*api.SwitchoverRequest)) string {
		r := api.SwitchoverRequest{At: b.Now().Add(2 * time.Hour), Reason: "kernel", Epoch: 1}
		if change != nil {
			change(&r)
		}
		data, err := json.Marshal(r)
		require.NoError(t, err)
		return string(data)
	}
	scheduled := func() *journal.Scheduled {
		return into[api.Status](t, "GET", url+"/v1/status", "").Products[0].Scheduled
	}
	dry := into[api.PlanReply](t, "POST", path, ask(func(r *api.SwitchoverRequest) { r.DryRun = true }))
	assert.False(t, dry.Accepted)
	assert.NotEmpty(t, dry.Plan.Steps)
	assert.Nil(t, scheduled())
	refusal(t, "POST", path, ask(func(r *api.SwitchoverRequest) { r.At = b.Now().Add(-time.Second) }), http.StatusBadRequest)
	refusal(t, "POST", path, ask(func(r *api.SwitchoverRequest) { r.Epoch = 7 }), http.StatusConflict)
	refusal(t, "POST", path, ask(func(r *api.SwitchoverRequest) { r.To = "db4" }), http.StatusConflict)

	reply := into[api.PlanReply](t, "POST", path, ask(nil))
	assert.True(t, reply.Accepted)
	s := scheduled()
	require.NotNil(t, s)
	assert.Equal(t, "db2", s.To, "the server that the person saw, whatever the candidate is by then")
	assert.Equal(t, b.Now().Add(2*time.Hour), s.At)
	assert.Equal(t, "kernel", s.Why)
	p, _ := b.Product("shop")
	assert.Nil(t, p.Open, "nothing is done yet")
	e := refusal(t, "POST", path, ask(nil), http.StatusConflict)
	assert.Contains(t, e.Message, "scheduled a switchover of shop for 2026-11-22 22:51:00 UTC already: kernel")
	assert.Contains(t, e.Help, "--cancel")

	into[api.Ack](t, "DELETE", path, "")
	assert.Nil(t, scheduled())
	refusal(t, "DELETE", path, "", http.StatusConflict)
	history := into[[]journal.Entry](t, "GET", url+"/v1/history?product=shop", "")
	assert.Equal(t, "switchover cancelled", history[len(history)-1].What)
}
