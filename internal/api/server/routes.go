package server

import (
	"time"

	"github.com/failoverd/failoverd/internal/api"
	backupwire "github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/control"
	"github.com/failoverd/failoverd/internal/control/past"
	"github.com/failoverd/failoverd/internal/follow/wire"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/internal/topology"
)

// answeredBy says which watcher answers a route.
type answeredBy int

const (
	here        answeredBy = iota // the watcher that received the request
	leaderFirst                   // the leader, or this watcher while there is no leader
	leaderOnly
)

// Clients call these routes so often that only failures are logged.
const (
	reportBackups   = "POST /v1/products/{product}/copies"
	reportRestore   = reportBackups + "/fill"
	shareIdentities = reportBackups + "/keys"
	reportFollower  = "POST " + wire.ReportPath
	waitFollower    = "POST " + wire.AnnouncementsPath
	admitServer     = "POST /v1/products/{product}/servers/{server}/admit"
	waitGuard       = "POST /v1/guard"
	enrollServer    = "POST /v1/enroll/server"
	joinAfterReinit = "POST /v1/reinit/join"
	enrollWeb       = "POST " + api.WebEnrollPath
	mysqlKeys       = "POST /v1/enroll/mysql-keys"
	refreshHost     = "POST /v1/refresh"
	reportRestart   = waitGuard + "/restart"

	pollOptions       = "POST " + api.OptionsPath
	reportCertificate = "POST " + api.CertificatePath
	pollAuthorities   = "POST " + api.AuthoritiesPath
)

// unloggedRoutes lists the routes that clients call so often that only failed requests are logged.
var unloggedRoutes = []string{reportBackups, reportRestore, reportFollower, admitServer, waitGuard, enrollServer,
	refreshHost, reportRestart, waitFollower, enrollWeb, joinAfterReinit, reportCertificate, exchangePast, pollOptions,
	shareIdentities, pollAuthorities}

// route is one operation of the API: who may call it, which watcher answers, and its handler.
type route struct {
	pattern    string
	who        access
	answeredBy answeredBy
	// timeout limits the time for one request.
	timeout time.Duration
	endpoint
	// about is the summary in the OpenAPI document.
	about string
}

const (
	shortTimeout = 10 * time.Second
	longTimeout  = 30 * time.Second // for routes that query MySQL servers one after the other
)

// routes returns all JSON routes.
func (h *handler) routes() []route {
	return append([]route{
		{"GET /v1/status", statusReaders, leaderFirst, shortTimeout, noBody[api.Status](h.getStatus).withQuery(statusQuery),
			"All products, the watchers and the brake."},
		{"GET /v1/history", viewers, leaderFirst, shortTimeout, noBody[[]journal.Entry](h.getHistory).withQuery(query{
			"product": "only this product", "n": "how many, 50 unless given"}), "The latest entries of the history, newest last."},
		{"GET /v1/plans/{id}", viewers, leaderFirst, publish.MaxWait + shortTimeout, noBody[api.PlanState](h.getPlan).withQuery(query{
			"wait": "a duration such as 30s"}), "How far a plan is. The answer comes when the plan ended, or wait is over."},
		{"GET /v1/config/versions", viewers, here, shortTimeout, noBody[[]publish.Version](h.listConfigVersions).withQuery(query{
			"n": "how many, 50 unless given"}), "The versions of the published config that the object store has, newest first."},
		{"GET /v1/config/versions/{version}", viewers, here, shortTimeout, noBody[api.ConfigVersion](h.getConfigVersion),
			"One version of the published config."},
		{"GET /v1/inventory", viewers, leaderFirst, shortTimeout, callerGetter(h.Control.Inventory), "The inventory as YAML."},
		{"POST /v1/inventory", people, leaderOnly, 3 * shortTimeout, withBodyUpTo[api.InventoryChange](maxInventory, h.changeInventory),
			"Change the inventory."},
		{"GET /v1/products/{product}/explain", viewers, leaderFirst, shortTimeout, noBody[api.Explanation](h.explain),
			"Why a product is judged as it is, and what failoverd would do. The servers are examined first."},
		{"GET /v1/products/{product}/doctor", viewers, leaderFirst, longTimeout, productGetter(h.Control.Doctor),
			"Examine the servers of a product."},
		{"GET /v1/products/{product}/servers/{server}", viewers, leaderFirst, shortTimeout, noBody[api.ServerDetails](h.serverDetails),
			"One server: replication state, settings, long statements and transactions, and its lag and commit rate over the last hour."},
		{"GET /v1/products/{product}/trends", viewers, leaderFirst, shortTimeout, noBody[api.Trends](h.trends),
			"The lag and commit rate of a product over the last hour."},
		{"GET /v1/products/{product}/errant", people, leaderFirst, longTimeout, noBody[api.Errant](h.listErrant).withQuery(query{
			"since": "only those saved from this time on, in RFC 3339", "plan": "only those of this plan, at any time"}),
			"The errant transactions that were saved, and where they are."},
		{"GET /v1/products/{product}/errant/part", people, leaderFirst, longTimeout, noBody[api.SavedBytes](h.getSavedBytes).withQuery(query{
			"store": "the store's name", "key": "the part's key", "offset": "the first byte, 0 unless given"}),
			"The next bytes of a part of saved errant transactions. They hold rows."},
		{"POST /v1/products/{product}/switchover", people, leaderOnly, shortTimeout, withProductMethod(h.Control.Switchover),
			"Change the master while it works, now or at a set time."},
		{"DELETE /v1/products/{product}/switchover", people, leaderOnly, shortTimeout, withPathAck("product", h.Control.CancelSwitchover),
			"Cancel a scheduled switchover."},
		{"GET /v1/products/{product}/rolling-restart", viewers, leaderOnly, shortTimeout, productGetter(h.Control.LastRollingRestart),
			"The latest rolling restart, and what it waits for."},
		{"POST /v1/products/{product}/rolling-restart", people, leaderOnly, longTimeout, withProductMethod(h.Control.RollingRestart),
			"Begin to restart every server in turn, or resume that."},
		{"DELETE /v1/products/{product}/rolling-restart", people, leaderOnly, shortTimeout,
			withPathAck("product", h.Control.CancelRollingRestart),
			"Cancel a rolling restart."},
		{"GET /v1/products/{product}/settings", viewers, leaderOnly, shortTimeout, noBody[api.ProductSettings](h.mysqlSettings).withQuery(query{
			"name": "only this variable; may be given several times"}),
			"MySQL's variables that are not its defaults: their values at each server, their origins, and what the next start gives."},
		{"POST /v1/products/{product}/settings", people, leaderOnly, longTimeout, withProductMethod(h.Control.Settings.Change),
			"Change MySQL's variables at all servers, or hand them back to my.cnf."},
		{pollOptions, guards, leaderOnly, shortTimeout, withClusterMethod(h.Control.PollOptions),
			"The guard of a database server tells what its option files set, or waits until that is wanted."},
		{"GET /v1/products/{product}/passwords", people, leaderOnly, shortTimeout, productGetter(h.Control.Hosts.Passwords),
			"The product's own MySQL passwords."},
		{"POST /v1/products/{product}/passwords", people, leaderOnly, longTimeout, withProductMethod(h.Control.Hosts.RotatePasswords),
			"Take the next step of a rotation of these passwords."},
		{"POST /v1/products/{product}/raise", people, leaderOnly, shortTimeout, withProductMethod(h.Control.Raise),
			"Let a slave and the candidate change places."},
		{"POST /v1/products/{product}/failover", people, leaderOnly, shortTimeout, withProductMethod(h.Control.Failover),
			"Promote a server although failoverd does not do so by itself."},
		{"POST /v1/products/{product}/peer", people, leaderOnly, longTimeout, withProductMethod(h.Control.SetPeer),
			"Name this site and its peer, or remove the peer."},
		{"POST /v1/products/{product}/site-switchover", people, leaderOnly, shortTimeout, withProductMethod(h.Control.SiteSwitchover),
			"Let the other site write, as a planned change."},
		{"POST /v1/products/{product}/site-failover", people, leaderOnly, shortTimeout, withProductMethod(h.Control.SiteFailover),
			"Let this site write without its peer."},
		{"POST /v1/products/{product}/site-rejoin", people, leaderOnly, shortTimeout, withProductMethod(h.Control.RejoinPeer),
			"Save what the peer lacks, and make this site the standby."},
		{"POST /v1/products/{product}/site-exercise", people, leaderOnly, shortTimeout, withProductMethod(h.Control.Exercise),
			"Open the standby's master for tests."},
		{"POST /v1/products/{product}/maintenance", people, leaderOnly, shortTimeout, withProductMethod(h.Control.Maintenance),
			"Take a server out of rotation, or bring it back."},
		{"POST /v1/products/{product}/dead", people, leaderOnly, shortTimeout, withProductMethod(h.Control.Dead),
			"Say that a server does not run, so that failoverd stops waiting for it."},
		{"POST /v1/products/{product}/rebuild", people, leaderOnly, shortTimeout, withProductMethod(h.Control.Rebuild),
			"Replace the data of a quarantined server by a clone."},
		{addServer, people, leaderOnly, longTimeout, withProductMethod(h.Control.AddServer),
			"Examine a new server and add it to the inventory."},
		{unverifyServer, people, leaderOnly, shortTimeout, withAck(h.Control.Hosts.Unverify),
			"Accept the certificate that a server presents now."},
		{"GET " + api.PinsPath, pinReaders, leaderFirst, shortTimeout, callerGetter(h.Control.Hosts.Pins),
			"The key that each MySQL server must have to be sent a password."},
		{reportCertificate, guards, leaderOnly, shortTimeout, withClusterMethod(h.Control.Hosts.ReportCertificate),
			"The host of a database server confirms its new certificate, or waits until that is wanted."},
		{pollAuthorities, guards, leaderOnly, shortTimeout, withClusterMethod(h.Control.Hosts.Authorities),
			"The guard of a database server fetches the CAs by which MySQL verifies its source."},
		{admitServer, people, leaderOnly, longTimeout, withBody[api.Admission](h.admit),
			"Bring a new server into rotation, by a clone if it needs one. Repeat it until the state is admitted or blocked."},
		{"POST /v1/products/{product}/mode", people, leaderOnly, shortTimeout, withAck(h.Control.SetMode),
			"Set what failoverd may do by itself. Auto is refused when the master cannot take part, or no server could acknowledge."},
		{"POST /v1/products/{product}/pause", people, leaderOnly, shortTimeout, withProductMethod(h.Control.Pause),
			"Stop automatic action for a while. A pause that would end before the present one needs shorten."},
		{"POST /v1/products/{product}/ack", people, leaderOnly, shortTimeout, withProductMethod(h.Control.Acknowledge),
			"Silence present problems until they get worse, by default for a day at most."},
		{"GET /v1/products/{product}/sessions", viewers, leaderFirst, shortTimeout, productGetter(h.Control.Sessions.List),
			"The long and the blocking sessions of each server, without the values in their statements."},
		{"GET /v1/products/{product}/past", viewers, leaderFirst, longTimeout, noBody[api.Past](h.getPast).withQuery(spanQuery),
			"The leading statements of some minutes of the last two weeks beside their usual values, and the events around them."},
		{"GET /v1/products/{product}/past/trends", viewers, leaderFirst, shortTimeout, noBody[api.Trends](h.getPastTrends).withQuery(spanQuery),
			"The series of such minutes, in at most 240 steps."},
		{exchangePast, peers, here, shortTimeout, withBodyUpTo[past.Exchange](maxExchange, h.exchangePast),
			"Give and take minutes of a product's past. Only watchers may."},
		{"POST /v1/products/{product}/kill", people, leaderOnly, shortTimeout, withProductMethod(h.Control.Sessions.Kill),
			"End a client's session at a server."},
		{"POST /v1/products/{product}/purge-logs", people, leaderOnly, api.PurgeTimeout, withProductMethod(h.Control.Binlogs.Purge),
			"Purge the binary logs that nobody needs, at all servers."},
		{"POST /v1/products/{product}/resume", people, leaderOnly, shortTimeout, withProductMethod(h.resume), "End a pause."},
		{"GET /v1/products/{product}/verify", viewers, leaderOnly, shortTimeout, noBody[api.VerifyState](h.getVerifyState),
			"How far a comparison of the data is, and the latest result."},
		{"POST /v1/products/{product}/verify", people, leaderOnly, shortTimeout, withProductMethod(h.Control.StartVerify),
			"Start to compare the data."},
		{"DELETE /v1/products/{product}/verify", people, leaderOnly, shortTimeout, noBody[api.Ack](h.cancelVerify),
			"Cancel the comparison that is running."},
		{"POST /v1/products/{product}/snapshot", backupMakers, leaderOnly, shortTimeout, withBody[api.SnapshotReply](h.requestSnapshot),
			"Take a snapshot now."},
		{reportBackups, dumpServices, leaderOnly, shortTimeout, withBody[backupwire.Orders](h.reportBackups).withQuery(query{
			"shipEveryMs":  "how often the binary log is shipped, 0 for never",
			"stored":       "the GTIDs that every store has",
			"inSnapshot":   "the GTIDs of the newest snapshot",
			"passwordID":   "the latest password that the service has stored, 0 for none",
			"drillEveryMs": "how often a drill runs, 0 for never",
			"unchosen":     "present if the backups are in clear, and nobody has chosen that",
			"lacks":        "the age public keys, present or retired, whose identity the service's host lacks, separated by spaces",
			"recipients":   "the age public keys of the backups, separated by spaces; empty if they are not encrypted"}),
			"The report of the dump service, about once a second."},
		{reportRestore, dumpServices, leaderOnly, shortTimeout, withBody[api.Ack](h.reportRestore),
			"The progress of an automatic restore, from the dump service."},
		{"POST /v1/products/{product}/copies/event", backupMakers, leaderOnly, shortTimeout, withAck(h.Control.RecordBackupEvent),
			"Record a backup event, such as a drill, in the history."},
		{"POST /v1/products/{product}/copies/identity", backupMakers, leaderOnly, shortTimeout, withAck(h.Control.KeepIdentity),
			"Record that a copy of the backups' identity is kept elsewhere. Only its public keys are sent."},
		{shareIdentities, backupMakers, leaderOnly, shortTimeout, withProductMethod(h.Control.Hosts.ShareIdentities),
			"Give the watchers private keys of the backups. An operator, or a dump service of this product alone, gets all that they have."},
		{"POST /v1/rewind", guards, leaderOnly, longTimeout, withBodyUpTo[api.RewindReply](2*api.MaxLog, h.rewind),
			"What a database server cuts off its binary log before it starts."},
		{reportRestart, guards, leaderOnly, shortTimeout, withBody[api.RestartOrder](h.reportRestart),
			"The guard of a database server asks for an order to restart mysqld, and has it confirmed."},
		{"POST /v1/hand-over", guards, leaderOnly, control.HandOverTimeout + shortTimeout, withClusterMethod(h.Control.HandOver),
			"A database server is about to stop: a master hands over, and an acker is replaced."},
		{"POST /v1/reinit", guards, leaderOnly, longTimeout, withClusterMethod(h.Control.CheckReinit),
			"Whether a host may give its stopped server a new data directory, and what it needs for that."},
		{joinAfterReinit, guards, leaderOnly, longTimeout, withClusterMethod(h.Control.JoinAfterReinit),
			"Clone the server that has got a new data directory. Repeat it until the state is admitted or blocked."},
		{"POST /v1/leave", guards, leaderOnly, longTimeout, withClusterMethod(h.Control.Leave),
			"A host leaves failoverd. A replica goes out of rotation; with the master, the product goes to mode observe, without semi-sync."},
		{waitGuard, guards, leaderOnly, control.GuardPoll + shortTimeout, withBody[api.GuardReply](h.pollGuard).withQuery(query{
			string(api.DataFiles): "the file system of the data directory, as FREE/SIZE/LOGS/RATE in bytes",
			string(api.BinaryLog): "that of the binary log", string(api.RelayLog): "that of the relay log"}),
			"The guard of a database server waits for a request to kill mysqld."},
		{"GET /v1/brake", viewers, leaderFirst, shortTimeout, callerGetter(h.Control.BrakeFor), "The global brake."},
		{"POST /v1/brake", people, leaderOnly, shortTimeout, withBody[api.Brake](h.setBrake), "Set the global brake."},
		{"POST /v1/adopt", people, here, longTimeout, withBody[api.AdoptReply](h.adopt),
			"Find the chain that a running server belongs to. Nothing changes."},
		{"POST /v1/watchers", people, leaderOnly, shortTimeout, withBody[api.Ack](h.addWatcher), "Add a watcher."},
		{"DELETE /v1/watchers/{id}", people, leaderOnly, shortTimeout, noBody[api.Ack](h.removeWatcher), "Remove a watcher."},
		{"GET /v1/hosts", viewers, leaderOnly, shortTimeout, noBody[[]api.HostInfo](h.listHosts),
			"The hosts, with their roles and certificates."},
		{"GET " + api.SelfPath, machines, leaderOnly, shortTimeout, noBody[api.Ack](confirmSelf),
			"Refused if the caller is a copy of the host that its certificate names."},
		{"POST /v1/hosts/remove", people, leaderOnly, longTimeout, withClusterMethod(h.Control.Hosts.RemoveHost),
			"Take a host out, or make room for its replacement. Repeat it until it is done."},
		{"GET /v1/tokens", viewers, leaderOnly, shortTimeout, noBody[[]api.TokenInfo](h.listTokens),
			"The tokens of the last week, without their secrets."},
		{"POST /v1/tokens", people, leaderOnly, shortTimeout, withClusterMethod(h.Control.Hosts.CreateToken),
			"Create a token with which one host, or many web servers, can enroll."},
		{"DELETE /v1/tokens/{id}", people, leaderOnly, shortTimeout, withPathAck("id", h.Control.Hosts.RevokeToken), "Revoke a token."},
		{"POST /v1/enroll/ca", anybody, leaderFirst, shortTimeout, withClusterMethod(h.Control.Hosts.CA), "The CA file that a token pins."},
		{"POST /v1/enroll", anybody, leaderOnly, shortTimeout, withBody[api.Grant](h.enroll).withQuery(query{
			"sites":     "ignored",
			"storeKeys": "own: a dump host has its own keys, and is not sent the watchers'"}),
			"Use a token: the certificates and settings of a host."},
		{enrollWeb, anybody, leaderFirst, shortTimeout, withClusterMethod(h.Control.Hosts.EnrollWeb),
			"Use a token for many web servers: a follower's certificate for a day."},
		{mysqlKeys, guards, leaderOnly, longTimeout, withBody[api.MySQLKeys](h.mysqlKeys),
			"The certificate and the RSA pair for the MySQL server of an enrolled host."},
		{enrollServer, guards, leaderOnly, longTimeout, withBody[api.Admission](h.enrollServer).withQuery(query{
			"pin": "that of the certificate which the host has found at its server"}),
			"Bring the MySQL server of an enrolled host into its product. Repeat it until the state is admitted or blocked."},
		{refreshHost, machines, leaderOnly, shortTimeout, withBody[api.RefreshReply](h.refreshCert),
			"The present watchers, and a new certificate for the caller when it is due."},
		{"POST /v1/leader", people, leaderOnly, shortTimeout, withBody[api.Ack](h.transferLeadership), "Give the leadership to another watcher."},
		{"POST /v1/notify/test", people, leaderOnly, longTimeout, withBody[[]api.Delivery](h.testNotify),
			"Send a test message to one receiver of notifications, or to all."},
		{"GET " + api.ReceiversPath, people, leaderOnly, shortTimeout, callerGetter(h.Control.Receivers),
			"The receivers of notifications, without their secrets."},
		{"POST " + api.ReceiversPath, people, leaderOnly, shortTimeout, withClusterMethod(h.Control.AddReceiver),
			"Store a receiver of notifications for all watchers."},
		{"DELETE " + api.ReceiversPath + "/{id}", people, leaderOnly, shortTimeout, withPathAck("id", h.Control.RemoveReceiver),
			"Remove the stored receiver of this name."},
		{"GET " + api.WatcherSettingsPath, peers, here, shortTimeout, noBody[api.WatcherSettings](h.getSettings),
			"Digests of this watcher's hooks, stores and sign-on. Only watchers may ask."},
		{"GET " + api.RevocationsPath, viewers, leaderFirst, shortTimeout, noBody[[]journal.Revocation](h.listRevocations),
			"The revoked certificates."},
		{"POST " + api.RevocationsPath, people, leaderOnly, shortTimeout, withBody[api.RevokeReply](h.revoke),
			"Revoke certificates, and end the panel sessions that they issued."},
		{"POST " + api.RefusalsPath, peers, leaderOnly, shortTimeout, withBody[api.Ack](h.recordRefusal),
			"Record that a revoked certificate was refused. Only watchers may."},
		{"POST /v1/panel/links", viewers, leaderOnly, shortTimeout, withClusterMethod(h.Control.Hosts.CreateLink),
			"Make a link that opens the control panel once."},
		{"GET /v1/panel/sessions", viewers, leaderFirst, shortTimeout, callerGetter(h.Control.Hosts.Sessions),
			"The sessions in the control panel."},
		{"POST /v1/panel/sessions", peers, leaderOnly, shortTimeout, withClusterMethod(h.Control.Hosts.OpenSession),
			"Open a session for a browser. Only watchers may."},
		{"DELETE /v1/panel/sessions/{id}", viewers, leaderOnly, shortTimeout, withPathAck("id", h.Control.Hosts.EndSession), "End a session."},
		{"GET " + wire.ReportPath, viewers, leaderOnly, shortTimeout, noBody[api.Followers](h.listFollowers).withQuery(query{
			"product": "the epochs of this product only",
			"brief":   "1: of many products, only the epochs that are not the newest"}),
			"The web servers that follow the config, and what each runs on."},
		{reportFollower, reporters, leaderOnly, shortTimeout, withBodyUpTo[api.Ack](maxReport, h.reportFollower),
			"The report of a web server."},
		{waitFollower, reporters, here, wire.AnnouncementsPoll + shortTimeout, withClusterMethod(h.Control.Announcements.Poll),
			"A proxy waits here for announced switchovers, and says when its running work has ended."},
		{"GET /v1/health", readers, leaderFirst, shortTimeout, noBody[api.Status](h.health),
			"What monitoring needs of the status, for a certificate that may change nothing."},
		{"GET " + discoveryPath, readers, leaderFirst, shortTimeout, noBody[[]api.Targets](h.prometheusTargets).withQuery(query{
			"of": "servers, unless it is watchers", "port": "that of the exporters, 9104 unless given",
			"product": "only this product"}), "The exporters beside the MySQL servers, or the watchers, for Prometheus to scrape."},
		{"GET /v1/peer/views", peers, here, shortTimeout, noBody[[]topology.View](h.getViews).withQuery(query{
			"product": "only this product", "look": "1: probe the servers first"}),
			"What this watcher sees of the servers. Only watchers may ask."},
	}, h.healthChecks()...)
}

// statusQuery describes the query parameters of GET /v1/status.
var statusQuery = query{"local": "1: what the answering watcher itself knows, without asking the leader",
	"product":   "only this product; may be given several times",
	"find":      "only products in whose name, mode, verdict or servers each of these words is",
	"attention": "1: only products that are not healthy", "limit": "at most so many", "after": "only products that come after this name"}
