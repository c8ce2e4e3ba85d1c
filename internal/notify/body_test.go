package notify

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/notify/incident"
)

var noon = time.Date(2026, 11, 22, 12, 0, 0, 0, time.UTC)

// failover is an incident that is over.
func failover() journal.Incident {
	return journal.Incident{ID: 7, About: "shop/failover/2", Kind: "failover", Severity: "critical", Product: "shop",
		Began: journal.Message{At: noon, Subject: "shop: failover from db1 to db2 began", Happened: "db1 <said> \"no\" & died."},
		Ended: &journal.Message{At: noon.Add(time.Second), Subject: "shop: db2 is the master", Do: "`failoverd history shop` shows each step."}}
}

// sent is a body as a receiver reads it.
func sent(t *testing.T, format string, i journal.Incident, n int) (out any) {
	t.Helper()
	target := Target{Format: format, RoutingKey: "0123456789abcdef0123456789abcdef"}
	if n == 0 {
		i.Ended = nil
	}
	notice := newAlertScheduler(target).notice(i, n, "https://w1:7480/products/shop", noon)
	require.NoError(t, json.Unmarshal(target.body(notice), &out))
	return out
}

type object = map[string]any

func TestJSONWebhookBodyHasTheExpectedFields(t *testing.T) {
	assert.Equal(t, object{"key": "failoverd-1795348800-7", "action": "trigger", "kind": "failover", "severity": "critical",
		"planned": false, "product": "shop",
		"at": "2026-11-22T12:00:00Z", "began": "2026-11-22T12:00:00Z", "subject": "shop: failover from db1 to db2 began",
		"happened": `db1 <said> "no" & died.`,
		"link":     "https://w1:7480/products/shop"}, sent(t, "json", failover(), 0))
	assert.Equal(t, object{"key": "failoverd-1795348800-7", "action": "resolve", "kind": "failover", "severity": "critical",
		"planned": false, "product": "shop",
		"at": "2026-11-22T12:00:01Z", "began": "2026-11-22T12:00:00Z", "subject": "shop: db2 is the master",
		"do":   "`failoverd history shop` shows each step.",
		"link": "https://w1:7480/products/shop"}, sent(t, "json", failover(), 1))
}

// Slack's fields: https://api.slack.com/messaging/webhooks and https://api.slack.com/reference/surfaces/formatting.
func TestSlackBodyFollowsTheWebhookFormat(t *testing.T) {
	assert.Equal(t, object{"text": ":rotating_light: *shop: failover from db1 to db2 began*\ndb1 &lt;said&gt; \"no\" &amp; died.\n" +
		"<https://w1:7480/products/shop|Open the control panel>"},
		sent(t, "slack", failover(), 0))
	planned := failover()
	planned.Kind = "switchover"
	assert.Contains(t, sent(t, "slack", planned, 0).(object)["text"], ":wrench: *shop: failover from db1 to db2 began* (planned)\n")
}

// PagerDuty's fields and their bounds: https://v2.developer.pagerduty.com/docs/send-an-event-events-api-v2.
func TestPagerDutyBodyFollowsTheEventsAPI(t *testing.T) {
	long := failover()
	long.Began.Subject = strings.Repeat("ä", 2000)
	body := sent(t, "pagerduty", long, 0).(object)
	assert.Equal(t, "0123456789abcdef0123456789abcdef", body["routing_key"])
	assert.Equal(t, "trigger", body["event_action"])
	assert.LessOrEqual(t, len(body["dedup_key"].(string)), 255)
	payload := body["payload"].(object)
	assert.Equal(t, strings.Repeat("ä", 1024), payload["summary"])
	assert.Equal(t, "shop", payload["source"])
	assert.Contains(t, []any{"critical", "error", "warning", "info"}, payload["severity"])
	assert.Equal(t, "2026-11-22T12:00:00Z", payload["timestamp"])
	assert.Equal(t, []any{object{"href": "https://w1:7480/products/shop", "text": "Control panel"}}, body["links"])

	over := sent(t, "pagerduty", long, 1).(object)
	assert.Equal(t, "resolve", over["event_action"])
	assert.Equal(t, body["dedup_key"], over["dedup_key"])
	watcher := journal.Incident{Kind: "watcher", Severity: "warning", Began: journal.Message{At: noon, Subject: "watcher w3 does not answer"}}
	assert.NotEmpty(t, sent(t, "pagerduty", watcher, 0).(object)["payload"].(object)["source"], "it is required")
}

// Alertmanager's fields: api/v2/openapi.yaml of prometheus/alertmanager, and https://prometheus.io/docs/alerting/latest/alerts_api.
func TestAlertmanagerBodyFollowsTheAlertsAPI(t *testing.T) {
	alert := func(n int) object {
		all := sent(t, "alertmanager", failover(), n).([]any)
		require.Len(t, all, 1)
		return all[0].(object)
	}
	began, over := alert(0), alert(1)
	assert.Equal(t, object{"alertname": "FailoverdFailover", "severity": "critical", "planned": "false", "product": "shop",
		"incident": "failoverd-1795348800-7"}, began["labels"])
	assert.Equal(t, began["labels"], over["labels"], "the labels identify an alert")
	assert.Equal(t, "2026-11-22T12:00:00Z", began["startsAt"])
	assert.Equal(t, "2026-11-29T12:00:00Z", began["endsAt"], "it outlasts watchers without a leader")
	assert.Equal(t, "2026-11-22T12:00:01Z", over["endsAt"])
	assert.Equal(t, "https://w1:7480/products/shop", began["generatorURL"])
	for name, value := range began["annotations"].(object) {
		assert.IsType(t, "", value, name)
	}
}

func TestConfigAcceptsEveryIncidentKind(t *testing.T) {
	var kinds, planned []string
	for _, kind := range incident.Kinds {
		if kind.Planned() {
			planned = append(planned, string(kind))
			continue
		}
		kinds = append(kinds, string(kind))
	}
	assert.Equal(t, kinds, config.News)
	assert.Equal(t, planned, config.Planned)
	for _, format := range config.Formats {
		assert.Equal(t, format != config.FormatEmail, bodyBuilders[format] != nil, format)
	}
	assert.Len(t, bodyBuilders, len(config.Formats)-1)
}
