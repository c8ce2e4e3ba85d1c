package restore

import (
	"context"
	"runtime"
	"time"

	"github.com/failoverd/failoverd/internal/snapshot"
)

// BaseScratch starts temporary servers for drills of physical backups.
type BaseScratch interface {
	// Version returns the MySQL version of the temporary servers, such as 8.4.6.
	Version(ctx context.Context) (string, error)
	// StartOn calls files to fill a data directory, and starts a server on it. schema is the physical backup's schema.
	StartOn(ctx context.Context, schema snapshot.Schema, size Size, files func(ctx context.Context, dataDir string) error) (DrillServer, error)
}

// machine returns the CPU count and the mysqld version of the host on which drills run.
func (d Drills) machine() Machine {
	return Machine{Processors: runtime.GOMAXPROCS(0), Version: func(ctx context.Context) (string, error) { return d.Scratch.Version(ctx) }}
}

// loadMetadata reads the metadata of the snapshot to test. For a physical backup that is only the schema.
func (d *drill) loadMetadata(ctx context.Context) (p metadata, err error) {
	if d.Manifest.Logical() {
		return readMetadata(ctx, d.Store, d.Codec, d.Manifest)
	}
	p.job.Schema, err = snapshot.LoadSchema(ctx, d.Store, d.Codec, d.Manifest)
	return p, err
}

// start starts the temporary server of a drill: an empty one, or one on the files of a physical backup.
func (d *drill) start(ctx context.Context, schema snapshot.Schema) (DrillServer, error) {
	if d.Manifest.Logical() {
		return d.Scratch.Start(ctx, schema.Settings, d.choice().Size(nil))
	}
	d.report.Tables, d.report.Bytes = len(schema.Tables), d.Manifest.Totals.Bytes
	return d.Scratch.StartOn(ctx, schema, d.choice().Size(nil), func(ctx context.Context, dataDir string) error {
		began := time.Now()
		err := unpack(ctx, LoadRequest{Store: d.Store, Codec: d.Codec, Manifest: d.Manifest, Workers: d.Workers, Progress: d.Progress}, dataDir)
		d.report.BytesPerSecond = float64(d.report.Bytes) / time.Since(began).Seconds()
		return err
	})
}

// readRows reads every row of a server restored from a physical backup, so that InnoDB checks the pages. Such a backup has no row hashes to
// compare; its files were verified as they were unpacked.
func (d *drill) readRows(ctx context.Context, point snapshot.Point, schema snapshot.Schema, workers int) error {
	tables := make([]rowMismatch, len(schema.Tables))
	for i, t := range schema.Tables {
		tables[i] = rowMismatch{table: t, want: snapshot.TableSummary{Bytes: point.Estimate(t)}}
	}
	err := sumInSlices(ctx, point, workers, tables)
	for _, t := range tables {
		d.report.Rows += t.have.Rows
	}
	return err
}
