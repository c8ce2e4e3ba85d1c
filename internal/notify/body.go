package notify

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/notify/incident"
	"github.com/failoverd/failoverd/internal/topology"
)

// Notice is one notification, as receivers get it. It is also the request body of the format json.
type Notice struct {
	// Key identifies the incident. Its trigger and its resolve have the same key.
	Key string `json:"key"`
	// Action is "trigger" when the incident begins, and "resolve" when it ends.
	Action   string `json:"action"`
	Kind     string `json:"kind"`
	Severity string `json:"severity"` // critical, warning or info
	// Planned is true if an operator requested the event, as with a switchover.
	Planned bool   `json:"planned"`
	Product string `json:"product,omitempty"`
	// At is the time of the reported event, and Began is when the incident began.
	At    time.Time `json:"at"`
	Began time.Time `json:"began"`
	// Subject is a one-line summary. Happened has the details, Does is failoverd's reaction, and Do is what the reader should do.
	Subject  string `json:"subject"`
	Happened string `json:"happened,omitempty"`
	Does     string `json:"does,omitempty"`
	Do       string `json:"do,omitempty"`
	// Writes tells whether the product accepted writes at that time, and Lost whether it lost any. Both are nil if there is no product.
	Writes *topology.Claim `json:"writes,omitempty"`
	Lost   *topology.Claim `json:"lost,omitempty"`
	// Link is a URL in the control panel.
	Link string `json:"link,omitempty"`

	// expires is when Alertmanager ends the alert by itself, if it gets no resolve.
	expires time.Time

	// mailed has the e-mail addresses that have got it at an earlier attempt. It may be nil.
	mailed map[string]bool
}

// The actions of a notification: trigger when an incident begins, and resolve when it ends.
const (
	trigger = "trigger"
	resolve = "resolve"
)

// The formats of a notification's request body.
const (
	formatJSON         = "json"
	formatSlack        = "slack"
	formatPagerDuty    = "pagerduty"
	formatAlertmanager = "alertmanager"
)

// newNotice builds the notification that an incident has begun (n is 0) or has ended (any other n). link is its control panel URL.
func newNotice(i journal.Incident, n int, link string) Notice {
	kind := incident.Kind(i.Kind)
	out := Notice{Key: i.Key(), Action: trigger, Kind: i.Kind, Severity: i.Severity, Planned: kind.Planned(), Product: i.Product,
		Began: i.Began.At, Link: link}
	m := i.Began
	if n > 0 {
		m, out.Action = *i.Ended, resolve
	}
	out.At, out.Subject, out.Happened, out.Does, out.Do = m.At, m.Subject, m.Happened, m.Does, m.Do
	out.Writes, out.Lost = m.Writes, m.Lost
	if out.At.Before(out.Began) { // the clocks of two leaders differ
		out.At = out.Began
	}
	return out
}

// lines returns the notice's text without its subject, as lines for people to read.
func (n Notice) lines() []string {
	return journal.Message{Happened: n.Happened, Does: n.Does, Do: n.Do, Writes: n.Writes, Lost: n.Lost}.Lines()
}

// bodyBuilders maps each receiver format to the function that builds its request body.
var bodyBuilders = map[string]func(Notice, Target) any{
	formatJSON:         func(n Notice, _ Target) any { return n },
	formatSlack:        slackBody,
	formatPagerDuty:    pagerDutyBody,
	formatAlertmanager: alertmanagerAlert,
}

// body returns the HTTP request body for the notices in the target's format. Only Alertmanager accepts more than one notice.
func (t Target) body(n Notice, more ...Notice) []byte {
	content := bodyBuilders[t.Format](n, t)
	if t.Format == formatAlertmanager {
		alerts := []any{content}
		for _, n := range more {
			alerts = append(alerts, alertmanagerAlert(n, t))
		}
		content = alerts
	}
	body, err := json.Marshal(content)
	if err != nil {
		panic(err) // plain data always encodes
	}
	return body
}

// slackBody builds the body for a Slack incoming webhook. It escapes &, < and >, which Slack reads as control characters.
func slackBody(n Notice, _ Target) any {
	text := strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;").Replace
	sign := ":rotating_light:"
	switch {
	case n.Action == resolve:
		sign = ":white_check_mark:"
	case n.Planned:
		sign = ":wrench:"
	}
	out := fmt.Sprintf("%s *%s*", sign, text(n.Subject))
	if n.Planned {
		out += " (planned)"
	}
	for _, line := range n.lines() {
		out += "\n" + text(line)
	}
	if n.Link != "" {
		out += "\n<" + n.Link + "|Open the control panel>"
	}
	return map[string]any{"text": out}
}

// maxPagerDutySummary is the longest summary that PagerDuty takes, in characters.
const maxPagerDutySummary = 1024

// pagerDutyBody builds an event for PagerDuty's Events API v2.
func pagerDutyBody(n Notice, t Target) any {
	summary := []rune(n.Subject)
	source := cmp.Or(n.Product, "failoverd")
	details := map[string]any{"happened": n.Happened, "does": n.Does, "do": n.Do, "planned": n.Planned}
	if n.Writes != nil && n.Lost != nil {
		details["writes"], details["lost"] = n.Writes.Text, n.Lost.Text
	}
	out := map[string]any{
		"routing_key": t.RoutingKey, "event_action": n.Action, "dedup_key": n.Key, "client": "failoverd",
		"payload": map[string]any{
			"summary": string(summary[:min(len(summary), maxPagerDutySummary)]), "source": source, "severity": n.Severity,
			"timestamp": n.At.UTC().Format(time.RFC3339), "component": "mysql", "class": n.Kind,
			"custom_details": details,
		},
	}
	if n.Link != "" {
		out["client_url"] = n.Link
		out["links"] = []map[string]string{{"href": n.Link, "text": "Control panel"}}
	}
	return out
}

// openAlertTTL is how long the alert of an open incident fires after it was last sent. It is long, because an incident is not over when
// the watchers lose their leader.
const openAlertTTL = 7 * 24 * time.Hour

// alertmanagerAlert builds an alert for Alertmanager's API v2. The labels identify it.
func alertmanagerAlert(n Notice, _ Target) any {
	labels := map[string]string{"alertname": "Failoverd" + strings.ToUpper(n.Kind[:1]) + n.Kind[1:], "severity": n.Severity,
		"planned": strconv.FormatBool(n.Planned), "incident": n.Key}
	if n.Product != "" {
		labels["product"] = n.Product
	}
	ends := n.At
	if n.Action == trigger {
		ends = n.expires
	}
	alert := map[string]any{
		"labels":      labels,
		"annotations": map[string]string{"summary": n.Subject, "description": strings.Join(n.lines(), "\n")},
		"startsAt":    n.Began.UTC().Format(time.RFC3339Nano),
		"endsAt":      ends.UTC().Format(time.RFC3339Nano),
	}
	if n.Link != "" {
		alert["generatorURL"] = n.Link
	}
	return alert
}
