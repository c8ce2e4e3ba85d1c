package metrics

import (
	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/follow/wire"
)

// These are means of the last minute. Only the leader has them, and only while their witness counts.
var (
	metricCommits    = gauge("application_commits_per_second", "Commits at the master, without failoverd's write probes.", "product")
	metricCommitTime = gauge("application_commit_seconds", "Mean time of a COMMIT, or of a write probe if that is longer.", "product")
	metricErrors     = gauge("application_errors_per_second",
		"Errors that MySQL counts: failed-statement, failed-write, refused-login, refused-write and lock-timeout.", "product", "error")
	metricConnections = gauge("proxy_connections_per_second",
		"Connections through the proxies: made in good time, held, or failed for the reason that the label names.", "product", "result")
	metricConnectTime = gauge("proxy_connect_seconds", "Mean time until a proxy's client has its server's greeting.", "product")
)

// collectApplication sets the metrics about what a product's application meets.
func collectApplication(set sampleFunc, p api.Product) {
	if p.Application == nil {
		return
	}
	perSecond := func(n, spanMs int64) float64 { return 1000 * float64(n) / float64(max(spanMs, 1)) }
	if m := p.Application.MySQL; m != nil {
		set(metricCommits, perSecond(m.Commits, m.SpanMs), p.Name)
		set(metricCommitTime, float64(m.CommitMicros)/1e6, p.Name)
		for name, n := range map[string]*int64{"failed-statement": &m.FailedStatements, "failed-write": &m.FailedWrites,
			"refused-login": &m.RefusedLogins, "refused-write": &m.RefusedWrites, "lock-timeout": m.LockTimeouts} {
			if n != nil {
				set(metricErrors, perSecond(*n, m.SpanMs), p.Name, name)
			}
		}
	}
	if c := p.Application.Proxies; c != nil {
		set(metricConnectTime, float64(c.ConnectMicros)/1e6, p.Name)
		set(metricConnections, perSecond(c.Made, c.SpanMs), p.Name, "made")
		set(metricConnections, perSecond(c.Held, c.SpanMs), p.Name, "held")
		for _, why := range wire.Failures {
			set(metricConnections, perSecond(c.Failed[why], c.SpanMs), p.Name, string(why))
		}
	}
}
