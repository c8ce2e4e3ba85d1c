package dump

import (
	"cmp"
	"context"
	"runtime"

	"github.com/failoverd/failoverd/internal/backup"
	source "github.com/failoverd/failoverd/internal/backup/dump"
	"github.com/failoverd/failoverd/internal/backup/load"
	"github.com/failoverd/failoverd/internal/backup/scratch"
	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/host/owned"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
)

// DrillOptions override the settings for drills in a dump service's configuration. Zero values override nothing.
type DrillOptions struct {
	Dir           string // the directory for the temporary server's data
	Mysqld        string // the path of the mysqld program
	NoReplication bool   // do not test that the restored server can replicate from the dump slave
	InClear       bool   // the temporary server, which has no keyring, may get the tables that MySQL encrypts
}

// DrillServers returns a factory of temporary MySQL servers for drills, and creates their parent directory. Values set in o override those
// in cfg. If cfg is nil, drills do not test that the restored server can replicate.
func DrillServers(cfg *config.Dump, o DrillOptions) (restore.Scratch, error) {
	inClear := o.InClear || cfg != nil && cfg.Drill.InClear
	s := scratch.Scratch{Dir: o.Dir, Mysqld: o.Mysqld, Settle: load.ApplySettings,
		Target: func(server mysql.Config) (restore.Target, error) {
			return load.New(server, load.Options{Workers: restore.Workers(runtime.GOMAXPROCS(0)), PersistSettings: true, InClear: inClear})
		},
		Source: func(server mysql.Config) (snapshot.Source, error) { return source.New(server), nil },
		Player: func(server mysql.Config) binlog.Player { return newPlayer(server, inClear) }}
	if cfg != nil {
		s.Dir, s.Mysqld = cmp.Or(o.Dir, cfg.Drill.Dir), cmp.Or(o.Mysqld, cfg.Drill.Mysqld, cfg.Base.Mysqld)
	}
	if cfg != nil && !o.NoReplication {
		from, err := LoginAt(*cfg, cfg.Server.Addr)
		if err != nil {
			return nil, err
		}
		s.From = cfg.Server.Addr
		s.Replication = mysql.Replication{Account: from.Account,
			TLS: cfg.MySQL.CA != "", CA: cfg.MySQL.CA, AnyHost: cfg.MySQL.Verify == config.VerifyCA}
	}
	if s.Dir == "" {
		return s, nil
	}
	return s, owned.MkdirAll(s.Dir, 0o700)
}

// whyNoDrills returns what this host lacks for the drills that it has by default, or "". Drills that a person has scheduled are always
// tried.
func (s *Setup) whyNoDrills() string {
	switch drill := s.cfg.Drill; {
	case !drill.Optional:
		return ""
	case s.lacksDecryptionKey():
		return "the backups are encrypted, and this host lacks their identity (encryption.identity)"
	case drill.Dir == "":
		return "drill.dir is not set, and the service cannot write to " + config.DumpStateDir()
	case drill.Mysqld == "" && s.cfg.Base.Mysqld == "" && !scratch.HasMysqld():
		return "drill.mysqld is not set, and there is no mysqld on PATH"
	}
	return ""
}

// RecordDrill sends a drill's result to the watchers, which add it to the product's history. It does nothing if cfg names no watchers.
func RecordDrill(ctx context.Context, cfg config.Dump, report snapshot.DrillReport) error {
	event := backup.DrillEvent(backup.SummarizeDrill(report))
	event.Server = cfg.Server.Name
	return Record(ctx, cfg, event)
}

// Record adds an event to the product's history. It does nothing if cfg names no watchers.
func Record(ctx context.Context, cfg config.Dump, event wire.Event) error {
	client, err := newWatcherClient(cfg)
	if client == nil {
		return err
	}
	return client.RecordBackupEvent(ctx, cfg.Product, event)
}
