package main

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/cli/products"
	"github.com/failoverd/failoverd/internal/control"
	"github.com/failoverd/failoverd/internal/panel"
	"github.com/failoverd/failoverd/internal/test/rulecase"
	"github.com/failoverd/failoverd/internal/topology"
)

func sceneOfCase(t *testing.T, name string) *scene {
	var seen topology.Case
	rulecase.Read(t, name, &seen)
	w := newScene(t, seen)
	w.hear(t)
	return w
}

func TestHealthyStandbyIsGreenInEveryOutput(t *testing.T) {
	const role = "Standby of us, 2 s behind"
	w := sceneOfCase(t, "healthy/standby")
	w.seen.PeerLag.Age = topology.MaxFeedLag / 15
	assert.Empty(t, w.assertOutputsShowTheList(t))
	screens := w.screens(t, w.service.Status(t.Context(), api.Filter{}))
	screens["topology"], screens["check"] = w.shell.words("topology"), w.shell.words("check site")
	screens["fleet"] = pageOf(t, panel.New(panel.Config{Client: w.client, ServedBy: "w1", Now: w.Now}), "/")
	for name, text := range screens {
		assert.NotRegexp(t, "(?i)not protected|takes writes", text, name)
		if name != "doctor" && name != "explain" {
			assert.Contains(t, text, role, name)
		}
	}
	t.Log(screens["status"], screens["topology"], screens["check"])
	for _, check := range []string{"state", "writer", "lag", "site", "protection", "protection shop"} {
		code, out, _ := w.shell.run("check " + check)
		assert.Equal(t, products.CheckOK, code, out)
	}
	metrics := w.shell.metrics(t)
	for _, line := range []string{`site_role{product="shop",role="standby"} 1`, `feed_lag_seconds{product="shop"} 2`,
		`site_switch_possible{product="shop"} 1`} {
		assert.Contains(t, metrics, "failoverd_"+line+"\n")
	}
	assert.NotContains(t, metrics, "failoverd_protected{")
	w.seen.Peer = nil // as at a watcher that does not lead
	assert.NotRegexp(t, "site_switch_possible|feed_lag_seconds", w.shell.metrics(t))
}

func TestLoadBalancersFollowTheRoleOfTheSite(t *testing.T) {
	for name, want := range map[string]struct{ writes, reads bool }{"healthy/writing-site": {true, true}, "healthy/standby": {false, true},
		"standby-writable/master-opened-by-hand": {false, true}, "site-fenced/surplus": {}, "site-exercise/master-is-open": {}} {
		w := sceneOfCase(t, name)
		_, err := w.service.CheckWriter(t.Context(), "shop", "a")
		assert.Equal(t, want.writes, err == nil, "%s: %v", name, err)
		_, err = w.service.CheckReader(t.Context(), "shop", "c", control.ReaderLimits{})
		assert.Equal(t, want.reads, err == nil, "%s: %v", name, err)
	}
}
