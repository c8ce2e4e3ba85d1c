// Package metrics exports the status of a watcher as Prometheus metrics. The package must not judge a product: package summary does.
package metrics

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// Sources supplies the data for the metrics. It is read at each scrape.
type Sources struct {
	Status func(context.Context, api.Filter) api.Status
	// Journal returns the journal's state, from whose history the counters are computed.
	Journal func() *journal.State
	// Certificates returns the certificates that are in use.
	Certificates func(now time.Time) []api.Certificate
	// Notifier is nil when no notifications are sent.
	Notifier Notifier
	Now      func() time.Time
	// Products returns the products that the sender of a request may see. An empty result means all products.
	Products func(*http.Request) []string
}

// NewHandler returns the handler of /metrics.
func NewHandler(sources Sources) http.Handler {
	registry := prometheus.NewRegistry()
	registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		&collector{Sources: sources, since: sources.Now(), promotions: map[[2]string]float64{}, aborted: map[[2]string]float64{},
			skipped: map[string]float64{}},
		notifyMetrics{sources.Notifier})
	options := promhttp.HandlerOpts{MaxRequestsInFlight: 4, Timeout: 10 * time.Second}
	all := promhttp.HandlerFor(registry, options)
	var bound sync.Map // handlers by their products, because each counts its own requests
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		handler := all
		if products := sources.Products(r); len(products) > 0 {
			kept, _ := bound.LoadOrStore(strings.Join(products, "\x00"), promhttp.HandlerFor(filterByProducts(products, registry), options))
			handler = kept.(http.Handler)
		}
		handler.ServeHTTP(w, r)
	})
}

// collector is the prometheus.Collector that computes the metrics from Sources at each scrape.
type collector struct {
	Sources
	since time.Time // earlier history is not counted, or a restart would look like failovers

	mu sync.Mutex
	// The history drops its oldest entries, so ended plans are counted as they end. Like every counter, these restart with the process.
	counted             uint64                // the latest history entry that was counted
	promotions, aborted map[[2]string]float64 // by product and kind of plan
	skipped             map[string]float64    // by product
}

var (
	metricLeader    = gauge("leader", "1 on the watcher that leads.")
	metricWatchers  = gauge("watchers", "Watchers that vote.")
	metricAnswering = gauge("watchers_answering", "Voting watchers that the leader has heard within 3 seconds, itself included.")
	metricTerm      = gauge("term", "Number of the present leadership.")
	metricEntries   = gauge("journal_entries", "Entries that the journal has had.")
	metricHead      = gauge("published_version", "Version of the newest signed document.")
	metricStored    = gauge("stored_version", "Version of the document in the object store.")
	metricStore     = gauge("store_failing", "1 while the newest document cannot be stored.")
	metricConfigHas = gauge("config_store_version",
		"Version of the published config in each object store. The primary one is labelled store.", "store")
	metricConfigBehind = gauge("config_store_behind_seconds",
		"For how long the store has lacked the newest document, 0 when it has it.", "store")
	metricConfigFails  = gauge("config_store_failing", "1 while the newest document cannot be stored there.", "store")
	metricEpoch        = gauge("epoch", "The chain's promotion counter.", "product")
	metricAuto         = gauge("auto", "1 when failoverd may act by itself: mode auto, and not paused.", "product")
	metricProtected    = gauge("protected", "1 when every acknowledged write is on two servers, as measured. Absent at a standby.", "product")
	metricStalled      = gauge("writes_stalled", "1 when commits have waited for an acknowledgement for 10 seconds.", "product")
	metricWarnings     = gauge("warnings", "Warnings of that kind about the chain's shape; missing when there is none.", "product", "check")
	metricUnmet        = gauge("requirement_unmet", "1 for each requirement that the server fails.", "product", "server", "requirement")
	metricDoubted      = gauge("server_data_doubted", "1 while the server may lack rows although it has their GTIDs.", "product", "server")
	metricDiffers      = gauge("server_data_differs", "1 while the server's data is known to differ from the master's.", "product", "server")
	metricVerified     = gauge("verify_result", "1 for the result of the latest verify: equal, differs or unknown.", "product", "result")
	metricVerifiedAt   = gauge("verify_timestamp_seconds", "When the latest verify ended, in Unix time.", "product")
	metricFailoverTime = gauge("failover_estimate_seconds", "For about how long writes would stop if the master died now.", "product")
	metricThrottle     = gauge("commit_delay_seconds", "By how much flow control delays the master's commits.", "product")
	metricSynced       = gauge("relay_log_synced",
		"1 when every acker has sync_relay_log = 1, 0 when acknowledged writes are in its memory first.", "product")
	metricOpen = gauge("open_plan", "1 while a plan of that kind is open.", "product", "kind")
	metricRule = gauge("rule", "1 for the rule that fits the chain, 0 for the others.", "product", "rule")
	metricUp   = gauge("server_up", "1 when some watcher can talk to the server.", "product", "server", "seat")
	metricIn   = gauge("server_in_rotation", "1 unless the server is out, quarantined or in maintenance.", "product", "server",
		"seat")
	metricAway = gauge("server_in_maintenance", "1 while the server is in maintenance.", "product", "server", "seat")
	metricLag  = gauge("lag_transactions", "Transactions of the master that the server has not executed.", "product", "server",
		"seat")
	metricLagSeconds  = gauge("lag_seconds", "How much older than the master's the server's data is at most.", "product", "server", "seat")
	metricSilence     = gauge("link_silence_seconds", "Seconds since the server last heard its source.", "product", "server", "seat")
	metricPromoted    = gauge("promotions_total", "Promotions since this process started.", "product", "kind")
	metricAcks        = gauge("acks_needed", "Acknowledgements that each commit waits for, 0 without semi-sync.", "product")
	metricBrake       = gauge("brake", "1 for the global brake's present mode: watch by default, on or off when somebody set it.", "mode")
	metricHolds       = gauge("brake_holds", "1 while the global brake refuses automatic failovers.")
	metricRefusing    = gauge("web_servers_refusing", "Web servers that do not take the newest document.")
	metricFollowers   = gauge("followers", "Web servers that report what they run on.")
	metricBehind      = gauge("followers_behind", "Web servers that have run on an older config than the newest for more than a minute.")
	metricSilent      = gauge("followers_silent", "Web servers that reported before and have been silent for a minute.")
	metricCertificate = gauge("certificate_expiry_seconds",
		"Seconds until a certificate expires: the watcher's own, the CA's (without a role), and those of its peers and clients.", "role", "name")
	metricSkipped = gauge("failovers_skipped_total", "Failovers that were due and not done, since this process started.", "product")
	metricAborted = gauge("plans_aborted_total", "Plans that were given up or taken back, since this process started.", "product", "kind")
)

// gauge returns a metric descriptor with the name failoverd_<name>. Counters use it too, because a descriptor has no type.
func gauge(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("failoverd_"+name, help, labels, nil)
}

// Describe sends no descriptors, because the set of metrics changes with the products. Prometheus calls this an unchecked collector.
func (m *collector) Describe(chan<- *prometheus.Desc) {}

// Collect reads the status once and sends all metrics.
func (m *collector) Collect(out chan<- prometheus.Metric) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	status := m.Status(ctx, api.Filter{})
	set := func(desc *prometheus.Desc, value float64, labels ...string) {
		out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, value, labels...)
	}
	set(metricLeader, boolValue(status.Leads))
	set(metricWatchers, float64(status.Answering().Voters()))
	if status.Leads { // no other watcher knows
		set(metricAnswering, float64(len(status.Answering().Answer)))
	}
	collectDisks(set, status)
	collectProblems(set, status)
	set(metricTerm, float64(status.Term))
	set(metricEntries, float64(status.Entries))
	set(metricHead, float64(status.Head.Version))
	set(metricStored, float64(status.Head.StoredVersion))
	set(metricStore, boolValue(status.Head.StoreError != ""))
	for _, s := range status.Head.Stores {
		set(metricConfigHas, float64(s.Version), s.Name)
		set(metricConfigBehind, float64(s.BehindMs)/1000, s.Name)
		set(metricConfigFails, boolValue(s.Error != ""), s.Name)
	}
	set(metricRefusing, float64(len(status.Refusing)))
	if status.Followers != nil {
		set(metricFollowers, float64(status.Followers.Known))
		set(metricBehind, float64(status.Followers.Behind))
		set(metricSilent, float64(status.Followers.Silent))
	}
	for _, mode := range []journal.BrakeMode{journal.BrakeOn, journal.BrakeOff, journal.BrakeWatch} {
		set(metricBrake, boolValue(status.Brake.Mode == mode), string(mode))
	}
	set(metricHolds, boolValue(status.Brake.Holds))
	for _, c := range m.Certificates(m.Now()) {
		set(metricCertificate, c.Expires.Sub(m.Now()).Seconds(), c.Role, c.Name)
	}
	for _, p := range status.Products {
		collectProduct(set, p)
		collectLevel(set, p)
		collectApplication(set, p)
		collectFitness(set, p)
		collectBackups(set, p)
		collectSite(set, p)
	}
	m.collectCounters(m.Journal(), func(desc *prometheus.Desc, value float64, labels ...string) {
		out <- prometheus.MustNewConstMetric(desc, prometheus.CounterValue, value, labels...)
	})
}

// sampleFunc is a function that adds one sample to the scrape: a metric, its value and its label values.
type sampleFunc func(desc *prometheus.Desc, value float64, labels ...string)

// collectProduct sets the metrics about a product's replication and failover.
func collectProduct(set sampleFunc, p api.Product) {
	set(metricEpoch, float64(p.Epoch), p.Name)
	set(metricAuto, boolValue(p.Mode == topology.Auto && p.Pause == nil), p.Name)
	if !p.Site.Standby() {
		set(metricProtected, boolValue(p.Protected), p.Name)
	}
	set(metricAcks, float64(p.Acks), p.Name)
	set(metricThrottle, float64(p.ThrottleMicros)/1e6, p.Name)
	if p.FailoverMs != nil {
		set(metricFailoverTime, float64(*p.FailoverMs)/1000, p.Name)
	}
	if p.Promise != "" {
		set(metricSynced, boolValue(p.Promise == topology.OnDisk), p.Name)
	}
	if p.Open != nil {
		set(metricOpen, 1, p.Name, string(p.Open.Plan.Kind))
	}
	if p.Verdict.Rule != "" {
		for _, rule := range topology.Rules {
			set(metricRule, boolValue(rule.Name == p.Verdict.Rule), p.Name, string(rule.Name))
		}
	}
	for _, s := range p.Servers {
		labels := []string{p.Name, s.Name, string(s.Seat)}
		set(metricUp, boolValue(s.Up), labels...)
		set(metricIn, boolValue(s.Standing == topology.In), labels...)
		set(metricAway, boolValue(s.Standing == topology.Maintenance), labels...)
		if s.Lag != nil && s.Up {
			set(metricLag, float64(*s.Lag), labels...)
		}
		if s.LagMs != nil && s.Up {
			set(metricLagSeconds, float64(*s.LagMs)/1000, labels...)
		}
		if s.Up && s.Facts != nil && s.Facts.Link != nil {
			set(metricSilence, float64(s.Facts.Link.SilenceMs)/1000, labels...)
		}
	}
}

// collectFitness sets the metrics about a product's stalled writes, warnings, failed requirements and data comparisons.
func collectFitness(set sampleFunc, p api.Product) {
	set(metricStalled, boolValue(p.WritesStalled), p.Name)
	if v := p.Verification; v != nil {
		set(metricVerifiedAt, float64(v.Ended.Unix()), p.Name)
		for _, result := range []journal.Equality{journal.DataEqual, journal.DataDiffers, journal.DataUnknown} {
			set(metricVerified, boolValue(v.Result == result), p.Name, string(result))
		}
	}
	warnings := map[string]float64{}
	for _, w := range p.Warnings {
		warnings[w.Check]++
	}
	for check, n := range warnings {
		set(metricWarnings, n, p.Name, check)
	}
	for _, s := range p.Servers {
		set(metricDoubted, boolValue(s.Doubt != nil && !s.Doubt.Differs), p.Name, s.Name)
		set(metricDiffers, boolValue(s.Doubt != nil && s.Doubt.Differs), p.Name, s.Name)
		for _, u := range s.Unmet {
			set(metricUnmet, 1, p.Name, s.Name, u.Requirement)
		}
	}
}

// collectCounters updates the counters of promotions, aborted plans and skipped failovers from the history, and passes them to set.
func (m *collector) collectCounters(state *journal.State, set sampleFunc) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, e := range state.History {
		if e.ID <= m.counted || (e.Plan == 0 && !isSkippedFailover(e)) {
			continue
		}
		if m.counted = e.ID; e.At.Before(m.since) {
			continue
		}
		key := [2]string{e.Product, e.What}
		switch {
		case isSkippedFailover(e):
			m.skipped[e.Product]++
		case promote.Kind(e.What).Promotes() && (e.Result == journal.ResultDone || e.Result == journal.ResultSuperseded):
			m.promotions[key]++
		case e.Result != journal.ResultDone:
			m.aborted[key]++
		}
	}
	for name := range state.Products { // export 0, so that the first one shows as an increase
		m.skipped[name] += 0
		for _, kind := range promote.Kinds {
			key := [2]string{name, string(kind)}
			m.aborted[key] += 0
			if kind.Promotes() {
				m.promotions[key] += 0
			}
		}
	}
	for name, n := range m.skipped {
		set(metricSkipped, n, name)
	}
	for key, n := range m.promotions {
		set(metricPromoted, n, key[0], key[1])
	}
	for key, n := range m.aborted {
		set(metricAborted, n, key[0], key[1])
	}
}

// isSkippedFailover reports whether the entry records a failover that was due and not done.
func isSkippedFailover(e journal.Entry) bool {
	return e.Result == journal.ResultSkipped && e.What == string(topology.Failover)
}

// boolValue returns 1 for true and 0 for false.
func boolValue(fact bool) float64 {
	if fact {
		return 1
	}
	return 0
}

var metricMessages = gauge("notifications_total", "Messages that a receiver took (result delivered), "+
	"and attempts that failed (result failed), since this process started. The leader sends them.", "target", "result")

// Notifier counts the notifications that were sent.
type Notifier interface {
	// Counts calls count for each receiver, with its deliveries and failed attempts since this process started.
	Counts(count func(target string, delivered, failed uint64))
}

// notifyMetrics exports the delivery counters of a Notifier.
type notifyMetrics struct{ notifier Notifier }

func (notifyMetrics) Describe(chan<- *prometheus.Desc) {}

func (m notifyMetrics) Collect(out chan<- prometheus.Metric) {
	if m.notifier == nil {
		return
	}
	m.notifier.Counts(func(target string, delivered, failed uint64) {
		out <- prometheus.MustNewConstMetric(metricMessages, prometheus.CounterValue, float64(delivered), target, "delivered")
		out <- prometheus.MustNewConstMetric(metricMessages, prometheus.CounterValue, float64(failed), target, "failed")
	})
}
