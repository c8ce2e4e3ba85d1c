// Package dump connects backups and restores to real MySQL servers, object stores and watchers. It builds the dump service and the parts
// that the backup commands use. Package backup decides when a backup is taken, and package restore how one is restored. The package must
// not schedule work, or read flags.
package dump

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/app"
	"github.com/failoverd/failoverd/internal/backup"
	"github.com/failoverd/failoverd/internal/backup/changes"
	source "github.com/failoverd/failoverd/internal/backup/dump"
	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// Setup holds the parts of a dump service, the process that takes a product's backups: logger, MySQL login, stores and API client.
type Setup struct {
	Log    hclog.Logger
	cfg    config.Dump
	server mysql.Config // the server that is backed up
	client *api.Client  // nil without watchers
	pins   *app.Pins
	began  time.Time // when this Setup was built
	// stranger is set when a report shows that this machine may be a copy. self then decides.
	stranger atomic.Bool
	self     api.SelfCheck
	// hasKeyring asks the server whether it can encrypt tables. keyringSeen is its latest answer.
	hasKeyring  func(context.Context) (bool, error)
	keyringSeen atomic.Bool

	policies *policyStores
	// policy is the backup policy in force. policyIncomplete is true if a store lacks it. stores are those of its stores that could be opened.
	policy           snapshot.Continuation
	policyIncomplete bool
	stores           []snapshot.NamedStore
	failoverPolicy   productPolicy // the product's failover policy, which is saved with the backups
}

// Server returns the connection settings of the MySQL server that is backed up.
func (s *Setup) Server() mysql.Config { return s.server }

// Prepare builds the parts of a dump service, which logs to logTo. It reads certificates and secrets and opens the stores, so that errors
// show before anything starts.
func Prepare(ctx context.Context, cfg config.Dump, logTo io.Writer) (s *Setup, err error) {
	s = &Setup{cfg: cfg, began: time.Now(), pins: newPins(cfg)}
	s.pins.Own = &api.ServerPin{Product: cfg.Product, Server: cfg.Server.Name, Addr: cfg.Server.Addr}
	if s.Log, err = app.NewLogger(cfg.Log, logTo); err != nil {
		return nil, err
	}
	account, err := dumpAccount(cfg)
	if err != nil {
		return nil, err
	}
	if s.server, err = s.mysqlConfig(cfg.Server.Addr, account); err != nil {
		return nil, err
	}
	s.hasKeyring = source.New(s.server).HasKeyring
	if s.policies, err = newPolicyStores(ctx, cfg); err != nil {
		return nil, err
	}
	if s.client, err = newWatcherClient(cfg); err != nil {
		return nil, err
	}
	return s, nil
}

// mysqlConfig returns the connection settings for a MySQL server. The configuration's CA verifies it, or else its pin.
func (s *Setup) mysqlConfig(addr string, account mysql.Account) (server mysql.Config, err error) {
	if s.cfg.MySQL.CA == "" {
		return mysql.Config{Addr: addr, Account: account.WithVerifier(s.pins.For(addr))}, nil
	}
	server = mysql.Config{Addr: addr, Account: account}
	server.TLS, err = app.MySQLTLS(s.cfg.MySQL.CA, s.cfg.MySQL.Verify)
	return server, err
}

// openPolicyStores opens the backup policy's stores with their object lock. If a store that is not in the configuration fails to open, it
// is skipped and its error is returned in left.
func (s *Setup) openPolicyStores(ctx context.Context) (left []error, err error) {
	var all []config.DumpStore
	for _, store := range s.policy.Policy.Stores {
		all = append(all, s.policies.storeConfig(store))
	}
	configured := min(len(all), len(s.cfg.Stores))
	if s.stores, err = openStores(ctx, all[:configured], s.cfg.Scrub.CopyEvery); err != nil {
		return nil, err
	}
	for _, store := range all[configured:] {
		opened, err := openStores(ctx, []config.DumpStore{store}, s.cfg.Scrub.CopyEvery)
		if err != nil {
			left = append(left, err)
		}
		s.stores = append(s.stores, opened...)
	}
	return left, nil
}

// describeLocks returns a text that changes with the object locks of new data, or "" if there are none.
func (s *Setup) describeLocks() string {
	var locks []string
	for _, store := range s.policy.Policy.Stores {
		if lock := s.policies.storeConfig(store).ObjectLock; lock.Mode != "" {
			locks = append(locks, fmt.Sprintf("%s: %s for %d days and %s", store.Name, lock.Mode, lock.Days, s.cfg.Scrub.CopyEvery))
		}
	}
	return strings.Join(locks, "; ")
}

// newService returns the dump service for the policy in force, connected to its MySQL server, its stores and the watchers.
// It does not start it.
func (s *Setup) newService(ctx context.Context) (*backup.Service, error) {
	cfg, policy := s.cfg, s.policy.Policy
	codec, err := s.policies.codec(policy.Recipients)
	if err != nil {
		return nil, err
	}
	left, err := s.openPolicyStores(ctx)
	if err != nil {
		return nil, err
	}
	for _, err := range left {
		s.Log.Error("a store of the backups' policy gets no backups", "error", err, "help", unconfiguredStoreHelp)
	}
	drills, err := DrillServers(&cfg, DrillOptions{InClear: policy.Plain})
	if err != nil {
		return nil, err
	}
	server, binlog := source.New(s.server), changes.NewReader(s.server)
	runner := &backup.Runner{
		Repository: &snapshot.Repository{Product: cfg.Product, Stores: s.stores, Codec: codec, MaxBases: policy.MaxBases(),
			Warn: func(err error) { s.Log.Warn("a stored object cannot be read", "error", err) }},
		Server: cfg.Server.Name, Source: server, Changes: binlog, Log: changes.WeighedLog{Reader: binlog},
		Lock:   server.Lock,
		Cloner: s.prepareCloner(), Scratch: drills, DrillIfRoom: cfg.Drill.Optional, Restore: s.autoRestore,
		Workers: cfg.Workers, BytesPerSecond: cfg.BytesPerSecond, Retention: policy.Keeps(),
		Locks: s.describeLocks(), ScrubAllBytes: cfg.Scrub.AllBytes,
		ShipEvery: cfg.Ship.Every, ShipBytes: int(cfg.Ship.Bytes), Logger: s.Log,
	}
	service := backup.ServiceConfig{Product: cfg.Product, Server: cfg.Server.Name, Every: cfg.Every, DrillEvery: cfg.Drill.Every,
		ScrubEvery: cfg.Scrub.Every, CopyEvery: cfg.Scrub.CopyEvery, BaseEvery: cfg.Base.Every, BaseFromBytes: cfg.Base.FromBytes,
		BaseSoonest: cfg.Base.Soonest, Ship: cfg.Ship.Every > 0, Work: runner, Logger: s.Log}
	service.NoDrill = s.whyNoDrills()
	if service.NoDrill != "" {
		service.DrillEvery = 0
	}
	if halt := s.policy.Halt; halt != nil {
		service.Work = guardedBackups{runner, func(context.Context) error { return halt }}
	} else if s.policy.InClearUnchosen() { // MySQL may return from a restart with a keyring
		service.Work = guardedBackups{runner, s.refuseKeyring}
	}
	if s.client != nil {
		encryption := &wire.Encryption{Recipients: policy.Recipients, Unchosen: s.policy.InClearUnchosen(),
			Lacks: policy.KeysLacking(s.policies.configured.Held)}
		if len(policy.Recipients) == 0 && !policy.Plain && (s.policy.Halt != nil || s.policy.Unread) {
			encryption = nil
		}
		service.Leader = leaderClient{s.client, cfg.Product,
			wire.Schedule{ShipEveryMs: max(0, cfg.Ship.Every.Milliseconds()), DrillEveryMs: service.DrillEvery.Milliseconds()},
			encryption, &s.failoverPolicy, &passwordSaver{file: passwordFileOf(cfg.Product), user: cfg.MySQL.User, log: s.Log}, &s.stranger}
	}
	for _, store := range s.stores {
		service.Stores = append(service.Stores, store.Name)
	}
	return backup.NewService(service), nil
}

// LoginAt returns the settings with which the dump service's account reads another server of its product.
func LoginAt(cfg config.Dump, addr string) (mysql.Config, error) {
	account, err := dumpAccount(cfg)
	if err != nil {
		return mysql.Config{}, err
	}
	return (&Setup{cfg: cfg, pins: newPins(cfg)}).mysqlConfig(addr, account)
}
