package server

import (
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control"
	"github.com/failoverd/failoverd/internal/follow/wire"
	"github.com/failoverd/failoverd/internal/publish"
)

// answeredBy says which watcher answers a route.
type answeredBy int

const (
	here        answeredBy = iota // the one that was asked
	leaderFirst                   // the leader, or this watcher while there is no leader
	leaderOnly
)

// Clients call these routes so often that only failures are logged.
const (
	reportBackups  = "POST /v1/products/{product}/copies"
	reportRestore  = reportBackups + "/fill"
	reportFollower = "POST " + wire.Path
	waitFollower   = "POST " + wire.AnnouncementsPath
	admitServer    = "POST /v1/products/{product}/servers/{server}/admit"
	waitGuard      = "POST /v1/guard"
	enrollServer   = "POST /v1/enroll/server"
	mysqlKeys      = "POST /v1/enroll/mysql-keys"
	refreshHost    = "POST /v1/refresh"
	reportRestart  = waitGuard + "/restart"
)

// unloggedRoutes lists the routes that clients call so often that only failed requests are logged.
var unloggedRoutes = []string{reportBackups, reportRestore, reportFollower, admitServer, waitGuard, enrollServer,
	refreshHost, reportRestart, waitFollower}

// route is one operation of the API: who may call it, which watcher answers, and its handler.
type route struct {
	pattern    string
	who        access
	answeredBy answeredBy
	// timeout limits the time for one request.
	timeout time.Duration
	handle  handlerFunc
}

const (
	shortTimeout = 10 * time.Second
	longTimeout  = 30 * time.Second // for routes that query MySQL servers one after the other
)

// routes returns all JSON routes.
func (h *handler) routes() []route {
	return append([]route{
		{"GET /v1/status", statusReaders, leaderFirst, shortTimeout, h.status},
		{"GET /v1/history", viewers, leaderFirst, shortTimeout, h.history},
		{"GET /v1/plans/{id}", viewers, leaderFirst, publish.MaxWait + shortTimeout, h.plan},
		{"GET /v1/config/versions", viewers, here, shortTimeout, h.versions},
		{"GET /v1/config/versions/{version}", viewers, here, shortTimeout, h.version},
		{"GET /v1/inventory", viewers, leaderFirst, shortTimeout, h.readInventory},
		{"POST /v1/inventory", people, leaderOnly, 3 * shortTimeout, h.changeInventory},
		{"GET /v1/products/{product}/explain", viewers, leaderFirst, shortTimeout, h.explain},
		{"GET /v1/products/{product}/doctor", viewers, leaderFirst, longTimeout, h.doctor},
		{"GET /v1/products/{product}/servers/{server}", viewers, leaderFirst, shortTimeout, h.serverDetails},
		{"GET /v1/products/{product}/trends", viewers, leaderFirst, shortTimeout, h.trends},
		{"POST /v1/products/{product}/switchover", people, leaderOnly, shortTimeout, withProductMethod(h.Control.Switchover)},
		{"DELETE /v1/products/{product}/switchover", people, leaderOnly, shortTimeout, h.cancelSwitchover},
		{"GET /v1/products/{product}/rolling-restart", viewers, leaderOnly, shortTimeout, h.readRolling},
		{"POST /v1/products/{product}/rolling-restart", people, leaderOnly, longTimeout, withProductMethod(h.Control.RollingRestart)},
		{"DELETE /v1/products/{product}/rolling-restart", people, leaderOnly, shortTimeout, h.cancelRolling},
		{"GET /v1/products/{product}/passwords", people, leaderOnly, shortTimeout, h.passwords},
		{"POST /v1/products/{product}/passwords", people, leaderOnly, longTimeout, withProductMethod(h.Control.RotatePasswords)},
		{"POST /v1/products/{product}/raise", people, leaderOnly, shortTimeout, withProductMethod(h.Control.Raise)},
		{"POST /v1/products/{product}/failover", people, leaderOnly, shortTimeout, withProductMethod(h.Control.Failover)},
		{"POST /v1/products/{product}/maintenance", people, leaderOnly, shortTimeout, withProductMethod(h.Control.Maintenance)},
		{"POST /v1/products/{product}/dead", people, leaderOnly, shortTimeout, withProductMethod(h.Control.Dead)},
		{"POST /v1/products/{product}/rebuild", people, leaderOnly, shortTimeout, withProductMethod(h.Control.Rebuild)},
		{addServer, people, leaderOnly, longTimeout, withProductMethod(h.Control.AddServer)},
		{admitServer, people, leaderOnly, longTimeout, withBody(h.admit)},
		{"POST /v1/products/{product}/mode", people, leaderOnly, shortTimeout, withAck(h.Control.SetMode)},
		{"POST /v1/products/{product}/pause", people, leaderOnly, shortTimeout, withAck(h.Control.Pause)},
		{"POST /v1/products/{product}/resume", people, leaderOnly, shortTimeout, withAck(h.resume)},
		{"GET /v1/products/{product}/verify", viewers, leaderOnly, shortTimeout, h.readVerify},
		{"POST /v1/products/{product}/verify", people, leaderOnly, shortTimeout, withProductMethod(h.Control.StartVerify)},
		{"DELETE /v1/products/{product}/verify", people, leaderOnly, shortTimeout, h.cancelVerify},
		{"POST /v1/products/{product}/snapshot", backupMakers, leaderOnly, shortTimeout, withBody(h.requestSnapshot)},
		{reportBackups, dumpServices, leaderOnly, shortTimeout, withBody(h.reportBackups)},
		{reportRestore, dumpServices, leaderOnly, shortTimeout, withBody(h.reportRestore)},
		{"POST /v1/products/{product}/copies/event", backupMakers, leaderOnly, shortTimeout, withAck(h.Control.RecordBackupEvent)},
		{"POST /v1/rewind", guards, leaderOnly, longTimeout, h.rewind},
		{reportRestart, guards, leaderOnly, shortTimeout, withClusterMethod(h.Control.ReportRestart)},
		{"POST /v1/hand-over", guards, leaderOnly, control.HandOverTimeout + shortTimeout, withClusterMethod(h.Control.HandOver)},
		{"POST /v1/leave", guards, leaderOnly, longTimeout, withClusterMethod(h.Control.Leave)},
		{waitGuard, guards, leaderOnly, control.GuardPoll + shortTimeout, withBody(h.pollGuard)},
		{"GET /v1/brake", viewers, leaderFirst, shortTimeout, h.readBrake},
		{"POST /v1/brake", people, leaderOnly, shortTimeout, withBody(h.setBrake)},
		{"POST /v1/adopt", people, here, longTimeout, withBody(h.adopt)},
		{"POST /v1/watchers", people, leaderOnly, shortTimeout, withBody(h.join)},
		{"DELETE /v1/watchers/{id}", people, leaderOnly, shortTimeout, h.remove},
		{"GET /v1/hosts", viewers, leaderOnly, shortTimeout, h.hosts},
		{"POST /v1/hosts/remove", people, leaderOnly, longTimeout, withClusterMethod(h.Control.RemoveHost)},
		{"GET /v1/tokens", viewers, leaderOnly, shortTimeout, h.tokens},
		{"POST /v1/tokens", people, leaderOnly, shortTimeout, withClusterMethod(h.Control.CreateToken)},
		{"DELETE /v1/tokens/{id}", people, leaderOnly, shortTimeout, h.revokeToken},
		{"POST /v1/enroll/ca", anybody, leaderOnly, shortTimeout, withClusterMethod(h.Control.CA)},
		{"POST /v1/enroll", anybody, leaderOnly, shortTimeout, withClusterMethod(h.Control.Enroll)},
		{mysqlKeys, guards, leaderOnly, longTimeout, withClusterMethod(h.Control.MySQLKeys)},
		{enrollServer, guards, leaderOnly, longTimeout, withClusterMethod(h.Control.EnrollServer)},
		{refreshHost, machines, leaderOnly, shortTimeout, withBody(h.refresh)},
		{"POST /v1/leader", people, leaderOnly, shortTimeout, withBody(h.transfer)},
		{"POST /v1/notify/test", people, leaderOnly, longTimeout, withBody(h.testNotify)},
		{"GET " + api.RevocationsPath, viewers, leaderFirst, shortTimeout, h.revocations},
		{"POST " + api.RevocationsPath, people, leaderOnly, shortTimeout, withBody(h.revoke)},
		{"POST " + api.RefusalsPath, peers, leaderOnly, shortTimeout, withBody(h.recordRefusal)},
		{"POST /v1/panel/links", viewers, leaderOnly, shortTimeout, withClusterMethod(h.Control.CreateLink)},
		{"GET /v1/panel/sessions", viewers, leaderFirst, shortTimeout, h.sessions},
		{"POST /v1/panel/sessions", peers, leaderOnly, shortTimeout, withClusterMethod(h.Control.OpenSession)},
		{"DELETE /v1/panel/sessions/{id}", viewers, leaderOnly, shortTimeout, h.endSession},
		{"GET " + wire.Path, viewers, leaderOnly, shortTimeout, h.followers},
		{reportFollower, reporters, leaderOnly, shortTimeout, h.reportFollower},
		{waitFollower, reporters, here, wire.AnnouncementsPoll + shortTimeout, withClusterMethod(h.Control.PollAnnouncements)},
		{"GET /v1/health", readers, leaderFirst, shortTimeout, h.health},
		{"GET " + discoveryPath, readers, leaderFirst, shortTimeout, h.discover},
		{"GET /v1/peer/views", peers, here, shortTimeout, h.views},
	}, h.healthChecks()...)
}
