package server

import (
	_ "embed"
	"net/http"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/backup/wire"
	followwire "github.com/failoverd/failoverd/internal/follow/wire"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/internal/topology"
)

// operation describes a route for the OpenAPI document.
type operation struct {
	about string
	// in and out are values of the types of the request and the answer, nil for no body.
	in, out any
	// query describes the query parameters, by name.
	query map[string]string
}

// operations describes every route of handler.routes, by its pattern.
var operations = map[string]operation{
	"GET /v1/status": {about: "All products, the watchers and the brake.", out: api.Status{}, query: statusQuery},
	"GET /v1/history": {about: "The latest entries of the history, newest last.", out: []journal.Entry{},
		query: map[string]string{"product": "only this product", "n": "how many, 50 unless given"}},
	"GET /v1/plans/{id}": {about: "How far a plan is. The answer comes when the plan ended, or wait is over.",
		out: api.PlanState{}, query: map[string]string{"wait": "a duration such as 30s"}},
	"GET /v1/inventory":  {about: "The inventory as YAML.", out: api.InventoryReply{}},
	"POST /v1/inventory": {about: "Change the inventory.", in: api.InventoryRequest{}, out: api.InventoryChange{}},
	"GET /v1/config/versions": {about: "The versions of the published config that the object store has, newest first.",
		out: []publish.Version{}, query: map[string]string{"n": "how many, 50 unless given"}},
	"GET /v1/config/versions/{version}": {about: "One version of the published config.", out: api.ConfigVersion{}},
	"GET /v1/products/{product}/explain": {about: "Why a product is judged as it is, and what failoverd would do. " +
		"The servers are examined first.", out: api.Explanation{}},
	"GET /v1/products/{product}/doctor": {about: "Examine the servers of a product.", out: []api.Finding{}},
	"GET /v1/products/{product}/servers/{server}": {about: "One server: replication state, settings, long statements and transactions, " +
		"and its lag and commit rate over the last hour.", out: api.ServerDetails{}},
	"GET /v1/products/{product}/trends": {about: "The lag and commit rate of a product over the last hour.", out: api.Trends{}},
	"POST /v1/products/{product}/switchover": {about: "Change the master while it works, now or at a set time.", in: api.SwitchoverRequest{},
		out: api.PlanReply{}},
	"DELETE /v1/products/{product}/switchover":   {about: "Cancel a scheduled switchover.", out: api.Ack{}},
	"GET /v1/products/{product}/rolling-restart": {about: "The latest rolling restart, and what it waits for.", out: api.Rolling{}},
	"POST /v1/products/{product}/rolling-restart": {about: "Begin to restart every server in turn, or resume that.",
		in: api.RollingRequest{}, out: api.RollingReply{}},
	"DELETE /v1/products/{product}/rolling-restart": {about: "Cancel a rolling restart.", out: api.Ack{}},
	"GET /v1/products/{product}/passwords":          {about: "The product's own MySQL passwords.", out: api.PasswordsReply{}},
	"POST /v1/products/{product}/passwords": {about: "Take the next step of a rotation of these passwords.", in: api.Rotation{},
		out: api.Rotation{}},
	"POST /v1/products/{product}/raise": {about: "Let a slave and the candidate change places.", in: api.RaiseRequest{},
		out: api.PlanReply{}},
	"POST /v1/products/{product}/failover": {about: "Promote a server although failoverd does not do so by itself.",
		in: api.FailoverRequest{}, out: api.PlanReply{}},
	"POST /v1/products/{product}/maintenance": {about: "Take a server out of rotation, or bring it back.", in: api.MaintenanceRequest{},
		out: api.PlanReply{}},
	"POST /v1/products/{product}/dead": {about: "Say that a server does not run, so that failoverd stops waiting for it.",
		in: api.DeadRequest{}, out: api.PlanReply{}},
	"POST /v1/products/{product}/rebuild": {about: "Replace the data of a quarantined server by a clone.", in: api.RebuildRequest{},
		out: api.PlanReply{}},
	"POST /v1/products/{product}/servers": {about: "Examine a new server and add it to the inventory.",
		in: api.AddServerRequest{}, out: api.AddServerReply{}},
	admitServer: {about: "Bring a new server into rotation, by a clone if it needs one. Repeat it until the state is admitted or blocked.",
		in: api.AdmitRequest{}, out: api.Admission{}},
	"POST /v1/products/{product}/mode": {about: "Set what failoverd may do by itself. Auto is refused when the master cannot take " +
		"part, or no server could acknowledge.", in: api.ModeRequest{}, out: api.Ack{}},
	"POST /v1/products/{product}/pause":    {about: "Stop automatic action for a while.", in: api.PauseRequest{}, out: api.Ack{}},
	"POST /v1/products/{product}/resume":   {about: "End a pause.", out: api.Ack{}},
	"GET /v1/products/{product}/verify":    {about: "How far a comparison of the data is, and the latest result.", out: api.VerifyState{}},
	"POST /v1/products/{product}/verify":   {about: "Start to compare the data.", in: api.VerifyRequest{}, out: api.VerifyState{}},
	"DELETE /v1/products/{product}/verify": {about: "Cancel the comparison that is running.", out: api.Ack{}},
	"POST /v1/products/{product}/snapshot": {about: "Take a snapshot now.", out: api.SnapshotReply{}},
	"POST /v1/products/{product}/copies": {about: "The report of the dump service, about once a second.", in: wire.Report{},
		out: wire.Orders{}, query: map[string]string{"shipEveryMs": "how often the binary log is shipped, 0 for never",
			"passwordID":   "the latest password that the service has stored, 0 for none",
			"drillEveryMs": "how often a drill runs, 0 for never",
			"recipients":   "the age public keys of the backups, separated by spaces; empty if they are not encrypted"}},
	"POST /v1/products/{product}/copies/fill": {about: "The progress of an automatic restore, from the dump service.", in: wire.Refilling{},
		out: api.Ack{}},
	"POST /v1/products/{product}/copies/event": {about: "Record a backup event, such as a drill, in the history.", in: wire.Event{},
		out: api.Ack{}},
	"GET " + followwire.Path: {about: "The web servers that follow the config, and what each runs on.", out: api.Followers{},
		query: map[string]string{"product": "the epochs of this product only",
			"brief": "1: of many products, only the epochs that are not the newest"}},
	"POST " + followwire.Path: {about: "The report of a web server.", in: followwire.Report{}, out: api.Ack{}},
	waitFollower: {about: "A proxy waits here for announced switchovers, and says when its running work has ended.",
		in: followwire.AnnouncementsRequest{}, out: followwire.AnnouncementsReply{}},
	"POST /v1/rewind": {about: "What a database server cuts off its binary log before it starts.",
		in: api.RewindRequest{}, out: api.RewindReply{}},
	reportRestart: {about: "The guard of a database server asks for an order to restart mysqld, and has it confirmed.",
		in: api.RestartReport{}, out: api.RestartOrder{}},
	"POST /v1/leave": {about: "A host leaves failoverd: the products that need it go to mode observe, without semi-sync.",
		in: api.LeaveRequest{}, out: api.LeaveReply{}},
	"POST /v1/hand-over": {about: "A database server is about to stop: a master hands over, and an acker is replaced.",
		in: api.HandOverRequest{}, out: api.HandOverReply{}},
	waitGuard: {about: "The guard of a database server waits for a request to kill mysqld.",
		in: api.GuardRequest{}, out: api.GuardReply{}, query: map[string]string{
			string(api.DataFiles): "the file system of the data directory, as FREE/SIZE in bytes",
			string(api.BinaryLog): "that of the binary log", string(api.RelayLog): "that of the relay log"}},
	"GET /v1/brake":  {about: "The global brake.", out: api.Brake{}},
	"POST /v1/brake": {about: "Set the global brake.", in: api.BrakeRequest{}, out: api.Brake{}},
	"POST /v1/adopt": {about: "Find the chain that a running server belongs to. Nothing changes.",
		in: api.AdoptRequest{}, out: api.AdoptReply{}},
	"POST /v1/watchers":        {about: "Add a watcher.", in: api.JoinRequest{}, out: api.Ack{}},
	"DELETE /v1/watchers/{id}": {about: "Remove a watcher.", out: api.Ack{}},
	"POST /v1/leader":          {about: "Give the leadership to another watcher.", in: api.TransferRequest{}, out: api.Ack{}},
	"POST /v1/notify/test": {about: "Send a test message to one receiver of notifications, or to all.",
		in: api.TestRequest{}, out: []api.Delivery{}},
	"GET /v1/hosts": {about: "The hosts, with their roles and certificates.", out: []api.HostInfo{}},
	"POST /v1/hosts/remove": {about: "Take a host out, or make room for its replacement. Repeat it until it is done.",
		in: api.RemoveHostRequest{}, out: api.HostRemoval{}},
	"GET /v1/tokens":         {about: "The tokens of the last week, without their secrets.", out: []api.TokenInfo{}},
	"POST /v1/tokens":        {about: "Create a token with which one host can enroll.", in: api.TokenRequest{}, out: api.TokenInfo{}},
	"DELETE /v1/tokens/{id}": {about: "Revoke a token.", out: api.Ack{}},
	"POST /v1/enroll/ca":     {about: "The CA file that a token pins.", in: api.CARequest{}, out: api.CAReply{}},
	"POST /v1/enroll":        {about: "Use a token: the certificates and settings of a host.", in: api.EnrollRequest{}, out: api.Grant{}},
	mysqlKeys: {about: "The certificate and the RSA pair for the MySQL server of an enrolled host.",
		in: api.MySQLKeysRequest{}, out: api.MySQLKeys{}},
	enrollServer: {about: "Bring the MySQL server of an enrolled host into its product. Repeat it until the state is admitted or blocked.",
		in: api.EnrollServerRequest{}, out: api.Admission{}},
	refreshHost: {about: "The present watchers, and a new certificate for the caller when it is due.",
		in: api.HostReport{}, out: api.RefreshReply{}},
	"GET " + api.RevocationsPath: {about: "The revoked certificates.", out: []journal.Revocation{}},
	"POST " + api.RevocationsPath: {about: "Revoke certificates, and end the panel sessions that they issued.", in: api.RevokeRequest{},
		out: api.RevokeReply{}},
	"POST " + api.RefusalsPath: {about: "Record that a revoked certificate was refused. Only watchers may.", in: journal.Refusal{},
		out: api.Ack{}},
	"POST /v1/panel/links": {about: "Make a link that opens the control panel once.", in: api.LinkRequest{},
		out: api.LinkReply{}},
	"GET /v1/panel/sessions": {about: "The sessions in the control panel.", out: []api.PanelSession{}},
	"POST /v1/panel/sessions": {about: "Open a session for a browser. Only watchers may.", in: api.SessionRequest{},
		out: api.PanelSession{}},
	"DELETE /v1/panel/sessions/{id}": {about: "End a session.", out: api.Ack{}},
	"GET " + healthCheckPath + "writer": {about: "Health check for load balancers: 200 if the server is the writable master, else 503.",
		out: api.InRole{}},
	"GET " + healthCheckPath + "reader": {about: "Health check for load balancers: 200 if clients may read from the server, else 503.",
		out: api.InRole{}, query: map[string]string{"lag": "how old its data may be, such as 5s", "zone": "only in this zone"}},
	"GET " + throttlePath: {about: "Throttle for gh-ost: 200 if the master is writable, no plan is open and no replica lags, else 503.",
		out: api.Ack{}, query: map[string]string{"lag": "how far a replica may be behind, 1s unless given"}},
	"GET /v1/health": {about: "What monitoring needs of the status, for a certificate that may change nothing.",
		out: api.Status{}},
	"GET " + discoveryPath: {about: "The exporters beside the MySQL servers, or the watchers, for Prometheus to scrape.",
		out: []api.Targets{}, query: map[string]string{"of": "servers, unless it is watchers", "port": "that of the exporters, 9104 unless given",
			"product": "only this product"}},
	"GET /v1/peer/views": {about: "What this watcher sees of the servers. Only watchers may ask.",
		out: []topology.View{}, query: map[string]string{"product": "only this product", "look": "1: probe the servers first"}},
}

// statusQuery describes the query parameters of GET /v1/status.
var statusQuery = map[string]string{"local": localQuery["local"], "product": "only this product; may be given several times",
	"find":      "only products in whose name, mode, verdict or servers each of these words is",
	"attention": "1: only products that are not healthy", "limit": "at most so many", "after": "only products that come after this name"}

// localQuery describes the query parameter "local".
var localQuery = map[string]string{"local": "1: what the answering watcher itself knows, without asking the leader"}

//go:embed openapi.json
var openAPI []byte

// serveOpenAPI serves the OpenAPI document.
func serveOpenAPI(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	_, _ = w.Write(openAPI) // a caller that went away asks again
}
