package scratch

import (
	"context"
	"errors"
	"time"

	"github.com/failoverd/failoverd/internal/host/capacity"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
)

// Scratch starts temporary MySQL servers for drills. It implements restore.Scratch.
type Scratch struct {
	// Dir is the parent of the servers' directories. Empty means the system's temporary directory.
	Dir string
	// Mysqld is the path of the binary, and Memory the buffer pool size in bytes; see Options.
	Mysqld string
	Memory int64
	// Target returns the adapter that loads a backup into a server, and Source the adapter that reads a server.
	Target func(mysql.Config) (restore.Target, error)
	Source func(mysql.Config) (snapshot.Source, error)
	// Player returns the adapter that replays a binary log into a server.
	Player func(mysql.Config) binlog.Player
	// Settle applies the backed-up server's settings to a server that was started on a physical backup.
	Settle func(context.Context, mysql.Config, snapshot.Schema) ([]snapshot.Note, error)
	// From is the host:port that the restored server replicates from, with the login in Replication. Empty means no replication.
	From        string
	Replication mysql.Replication
}

var _ restore.Scratch = Scratch{}

// Start starts an empty temporary server with the given settings. It implements restore.Scratch.
func (s Scratch) Start(ctx context.Context, settings map[string]string, size restore.Size) (restore.DrillServer, error) {
	return s.start(ctx, Options{Settings: settings}, size)
}

// Version returns the version of the mysqld that temporary servers run. It implements restore.Scratch.
func (s Scratch) Version(ctx context.Context) (string, error) { return Version(ctx, s.Mysqld) }

// StartOn starts a temporary server on a physical backup, which the function files unpacks into the given data directory. schema supplies
// the backed-up server's settings. It implements restore.Scratch.
func (s Scratch) StartOn(ctx context.Context, schema snapshot.Schema, size restore.Size,
	files func(context.Context, string) error) (restore.DrillServer, error) {
	schema.Settings = BaseSettings(schema)
	r, err := s.start(ctx, Options{Settings: schema.Settings, Files: files}, size)
	if err != nil {
		return nil, err
	}
	if _, err := s.Settle(ctx, r.server.Config(), schema); err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}

// start starts a temporary server in a new directory under s.Dir.
func (s Scratch) start(ctx context.Context, o Options, size restore.Size) (drillServer, error) {
	o.Dir, o.Mysqld, o.Memory, o.Work, o.Disk = s.Dir, s.Mysqld, s.Memory, size.Work, size.Disk
	server, err := Temporary(ctx, o)
	return drillServer{Scratch: s, server: server}, err
}

// drillServer is the temporary server of one drill. It implements restore.DrillServer.
type drillServer struct {
	Scratch
	server *Server
}

// joinTimeout limits the wait for the first replicated event. An old backup has much to catch up on, but the first event comes soon.
const joinTimeout = time.Minute

// Target returns the adapter that loads a backup into the server.
func (r drillServer) Target() (restore.Target, error) { return r.Scratch.Target(r.server.Config()) }

// Source returns the adapter that reads the server's contents.
func (r drillServer) Source() (snapshot.Source, error) { return r.Scratch.Source(r.server.Config()) }

// Player returns the adapter that replays a binary log into the server.
func (r drillServer) Player() binlog.Player { return r.Scratch.Player(r.server.Config()) }

// DrillAccounts returns the accounts that the drill created, which are not in the backup.
func (r drillServer) DrillAccounts() []string { return []string{r.server.Own()} }

// Disk has the buffer pool that a large restore would get, unless the server has less than even a small one asks for.
func (r drillServer) Disk(ctx context.Context) snapshot.Disk {
	host := variables.ReadHost(ctx, r.server.db)
	d := snapshot.Disk{ReadSeconds: host.ReadSeconds, PoolBytes: host.PoolBytes}
	if d.PoolBytes >= poolStep {
		d.PoolBytes = max(d.PoolBytes, sizesFor(hostResources{memory: capacity.AvailableMemory()}, 1<<50).pool)
	}
	return d
}

// Join replicates from r.From, and returns what proved that replication works.
func (r drillServer) Join(ctx context.Context) (string, error) {
	if r.From == "" {
		return "", restore.ErrNoSource
	}
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	return r.server.Join(ctx, r.From, r.Replication)
}

// Close kills the server and deletes its directory.
func (r drillServer) Close() error { return r.server.Remove() }
