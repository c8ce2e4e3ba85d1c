package control

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/host/memo"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/verify"
)

// Service handles the requests that reach one watcher. It is safe for concurrent use.
type Service struct {
	// These keep what clients have reported, in memory only. The clients report again within seconds.
	Guards        *Guards
	DumpServices  *DumpServices
	WebServers    *WebServers
	Stops         *Stops
	Announcements *Announcements

	watcher         requests.Watcher
	clock           requests.Clock
	runner          requests.Runner
	saveBinlog      SaveBinlogFunc // saves transactions that a server removes from its binary log
	cluster         Cluster
	doctor          Doctor
	verifier        *verify.Service
	checkConfigSize func([]topology.Chain) error // fails if the config for web servers would be too large
	members         Members
	authorities     []string // the key IDs of the trusted CAs

	trends    trendStore
	firstSeen firstSeen
	// certificates lists those in use. It is nil until the API is served.
	certificates atomic.Pointer[func(now time.Time) []api.Certificate]
	activity     *memo.Cache[topology.Activity]
	readActivity ActivityFunc
	readClients  ClientsFunc
	readProfile  ProfileFunc

	// inventoryMu is held from the last read of the inventory until its change is in the journal.
	inventoryMu sync.Mutex
	dryRun      dryRunCache // the findings of the latest dry run of an inventory change
	term        termTimer   // how long the current Raft term has lasted

	installation     Installation
	withoutWebTokens func() []string
	serverCerts      *ServerCertificates
	// certifyMu is held from the read of the verified servers until their change is in the journal.
	certifyMu sync.Mutex
	// enrollMu is held from the check of a token until its use is in the journal.
	enrollMu           sync.Mutex
	refusedEnrollments refusalLimiter
	// hostsMu is held from the read of a host's record until its change is in the journal.
	hostsMu sync.Mutex
	voters  Voters
	copies  hostCopies
	resolve ResolveFunc

	settings SettingsReports
	// receiversMu is held from the read of the receivers until their change is in the journal.
	receiversMu sync.Mutex

	accounts Accounts
	// rotating has the products for which a step of a password rotation is running.
	rotating sync.Map
}

// Config has the dependencies of a Service.
type Config struct {
	Clock requests.Clock
	// Feed provides the published config. It is nil if no config is served.
	Feed Feed
	// KeepLog saves transactions that a server removes from its binary log. If it is nil, the server saves them itself.
	KeepLog SaveBinlogFunc
	// Cluster is needed for the status, explanations, health checks and panel links.
	Cluster Cluster
	// Doctor is needed for changes of the inventory and for rebuilds.
	Doctor Doctor
	// Activity, if set, adds long statements to the details of a server.
	Activity ActivityFunc
	// Clients, if set, lets the dry run of a switchover name the clients that would be left behind.
	Clients ClientsFunc
	// Profile, if set, lets an empty server that enrolls get the master's settings.
	Profile ProfileFunc
	// Verifier is needed for data comparisons.
	Verifier *verify.Service
	// Installation is needed for tokens and enrollments; nil when the watcher has no CA key to sign certificates.
	Installation Installation
	// ServerCerts, if set, verifies the MySQL servers and has their certificates renewed. It needs Installation.
	ServerCerts *ServerCertificates
	// Voters is needed to remove a watcher's host.
	Voters Voters
	// Resolve, if set, lets a host that has enrolled with a DNS name be told from its copies by its address.
	Resolve ResolveFunc
	// Accounts is needed for per-product MySQL passwords.
	Accounts Accounts
	// Settings, if set, lets the watchers' settings be compared.
	Settings SettingsReports
	// Publishable, if set, returns an error when a config with these chains would be too large for web servers.
	Publishable func([]topology.Chain) error
	// Members, if set, is used to refuse a revocation that would lock a watcher out of the cluster.
	Members Members
	// WithoutWebTokens, if set, returns the watchers that have not said that they know tokens for many hosts.
	WithoutWebTokens func() []string
	// Authorities, if set, are the key IDs of the trusted CAs. What a certificate of another CA issued, such as a session, is invalid.
	Authorities []string
}

// New returns the Service of a watcher.
func New(w requests.Watcher, cfg Config) *Service {
	return &Service{Guards: newGuards(cfg.Clock), DumpServices: newDumpServices(), WebServers: newWebServers(cfg.Feed),
		Stops: newStops(cfg.Clock), Announcements: newAnnouncements(cfg.Clock), watcher: w, clock: cfg.Clock, saveBinlog: cfg.KeepLog,
		resolve: cfg.Resolve, cluster: cfg.Cluster, doctor: cfg.Doctor, verifier: cfg.Verifier, checkConfigSize: cfg.Publishable,
		members: cfg.Members, voters: cfg.Voters, authorities: cfg.Authorities, installation: cfg.Installation, accounts: cfg.Accounts,
		runner:           requests.Runner{Watcher: w, Clock: cfg.Clock},
		withoutWebTokens: cfg.WithoutWebTokens,
		serverCerts:      cfg.ServerCerts,
		settings:         cfg.Settings,
		activity:         newActivityCache(), readActivity: cfg.Activity, readClients: cfg.Clients, readProfile: cfg.Profile}
}

// Product returns the named product of the journal, or a NotFound error.
func (s *Service) Product(name string) (*journal.Product, error) { return s.runner.Product(name) }
