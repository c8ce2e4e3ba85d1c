package server_test

import (
	"io"
	"net/http"
	"net/http/httptrace"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control"
	"github.com/failoverd/failoverd/internal/control/hosts"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/pki"
)

func (c caller) isRefused() bool {
	status, _ := c.ask("GET /v1/status", "")
	return status == http.StatusForbidden
}

func TestRevocationByNameCoversRenewalsButNotNewKeys(t *testing.T) {
	s := newSite(t)
	ada, first, second := s.caller(pki.RoleOperator, "ada"), s.caller(pki.RoleOperator, "bob"), s.caller(pki.RoleOperator, "bob")
	session := openSession(t, second, s.load("w1"), "ada")

	reply, err := ada.Revoke(t.Context(), api.RevokeRequest{Role: pki.RoleOperator, Name: "bbo", DryRun: true})
	require.NoError(t, err)
	assert.Equal(t, api.RevokeReply{Sessions: []api.PanelSession{}, Others: []string{"ada", "bob"}}, reply)
	reply, err = ada.Revoke(t.Context(), api.RevokeRequest{Role: pki.RoleOperator, Name: "bob", Reason: "left"})
	require.NoError(t, err)
	assert.Equal(t, api.RevokeReply{Sessions: []api.PanelSession{session}, Seen: true}, reply)
	assert.Empty(t, s.State().Sessions)

	_, err = second.Pause(t.Context(), "shop", api.PauseRequest{Reason: "x"})
	assert.Regexp(t, `the certificate of operator "bob" was revoked on .* by ada`, err)
	var refusal *api.Error
	require.ErrorAs(t, err, &refusal)
	assert.True(t, refusal.Revoked)
	assert.Nil(t, s.State().Products["shop"].Chain.Pause)
	assert.True(t, first.isRefused(), "a replaced key that the watcher never saw")
	renewal := pki.Renewal{CACert: s.path("ca.crt"), CAKey: s.path("ca.key")}
	require.NoError(t, renewal.Renew([]pki.Pair{{Cert: s.path("bob.crt"), Key: s.path("bob.key")}}))
	assert.True(t, s.load("bob").isRefused(), "renewed")
	assert.False(t, s.caller(pki.RoleOperator, "bob").isRefused(), "a new key")

	var told []string
	for _, e := range s.State().History {
		if e.Product == "" {
			told = append(told, e.Actor+": "+e.What+" "+e.To+": "+e.Why)
		}
	}
	assert.Equal(t, []string{"bob: panel link for ada: admin of all products, for 12h0m0s", "ada: revoke operator bob: left",
		"w1: refuse revoked operator bob: POST /v1/products/shop/pause from 127.0.0.1, with a certificate that ada revoked"}, told)
}

func TestCertificateRevocationEndsRequestsInProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		bob := s.caller(pki.RoleViewer, "bob")
		stream, err := bob.open(t.Context(), "GET /v1/events", "")
		require.NoError(t, err)
		defer stream.Body.Close()
		sent, polled := make(chan struct{}), make(chan int)
		go func() {
			ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{WroteRequest: func(httptrace.WroteRequestInfo) { close(sent) }})
			response, err := bob.open(ctx, "GET /v1/config?wait=60s", "")
			if assert.NoError(t, err) {
				response.Body.Close()
				polled <- response.StatusCode
			}
		}()
		<-sent
		_, err = s.caller(pki.RoleOperator, "ada").Revoke(t.Context(), api.RevokeRequest{Role: bob.Role, Name: bob.Name, Key: bob.Key})
		require.NoError(t, err)
		late := time.AfterFunc(time.Minute, func() { stream.Body.Close() })
		defer late.Stop()
		_, err = io.ReadAll(stream.Body)
		require.NoError(t, err, "the stream ends")
		assert.Equal(t, http.StatusForbidden, <-polled)
	})
}

func TestInvalidRevocationsAreRefused(t *testing.T) {
	s := newSite(t)
	ada, former, present := s.caller(pki.RoleOperator, "ada"), s.caller(pki.RoleWatcher, "w2"), s.caller(pki.RoleWatcher, "w2")
	s.members.shown = map[string]pki.Identity{"w2": {Role: pki.RoleWatcher, Name: "w2", Key: present.Key},
		"w1": {Role: pki.RoleWatcher, Name: "alias"}}
	for want, ask := range map[string]api.RevokeRequest{
		"you use now":            {Role: pki.RoleOperator, Name: "ada"},
		"watcher w1 is a member": {Role: pki.RoleWatcher, Name: "alias"},
		"watcher w2 is a member": {Role: pki.RoleDump, Name: "other", Key: present.Key},
		"watcher w3 is a member": {Role: pki.RoleWatcher, Name: "w3"},
		"is not one of":          {Role: "admin", Name: "bob"},
		"not the name of":        {Role: pki.RoleOperator},
		"not the ID of a key":    {Role: pki.RoleOperator, Name: "bob", Key: "abc"},
	} {
		_, err := ada.Revoke(t.Context(), ask)
		assert.ErrorContains(t, err, want)
	}
	formerKey := api.RevokeRequest{Role: pki.RoleWatcher, Name: "w2", Key: former.Key}
	for _, ask := range []api.RevokeRequest{formerKey, formerKey, {Role: pki.RoleOperator, Name: "ada", Own: true}} {
		_, err := ada.Revoke(t.Context(), ask)
		require.NoError(t, err)
	}
	assert.Len(t, s.State().Revocations, 2)
	assert.Equal(t, []bool{true, true, false}, []bool{ada.isRefused(), former.isRefused(), present.isRefused()})
}

func TestSessionsEndWhenTheirCAIsNoLongerTrusted(t *testing.T) {
	s := newSite(t)
	bob := s.caller(pki.RoleOperator, "bob")
	openSession(t, bob, s.load("w1"), "")
	_, err := bob.PanelLink(t.Context(), api.LinkRequest{})
	require.NoError(t, err)
	trusted, err := pki.AuthorityKeyIDs(s.path("ca.crt"))
	require.NoError(t, err)
	restarted := func(authorities ...string) *control.Service {
		return control.New(s, control.Config{Clock: requests.WallClock(time.Now),
			Hosts: hosts.Config{Authorities: authorities}})
	}
	assert.Len(t, restarted("new", trusted[0]).Hosts.LiveSessions(), 1)
	assert.Empty(t, restarted("new").Hosts.LiveSessions())
	_, err = restarted("new").Hosts.OpenSession(t.Context(), requests.Caller{}, api.SessionRequest{Used: s.State().Links[0].Hash,
		Session: journal.Session{Hash: "x"}})
	assert.ErrorContains(t, err, "no longer trusted")
}

func TestHistoryNamesIssuerOfPanelSession(t *testing.T) {
	s := newSite(t)
	ctx := api.OnBehalfOf(api.WithIssuer(t.Context(), "bob"), "alice")
	last := func() string { return s.State().History[len(s.State().History)-1].IssuedBy }
	_, err := s.load("w1").Switchover(ctx, "shop", api.SwitchoverRequest{})
	require.NoError(t, err)
	s.Finish("shop")
	assert.Equal(t, "bob", last(), "at the end of a plan")
	_, err = s.load("w1").Pause(ctx, "shop", api.PauseRequest{Reason: "x"})
	require.NoError(t, err)
	assert.Equal(t, "bob", last())
	_, err = s.caller(pki.RoleOperator, "eve").Pause(ctx, "shop", api.PauseRequest{Reason: "x"})
	require.NoError(t, err)
	assert.Empty(t, last(), "only a watcher may say so")
}
