package errant

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/failoverd/failoverd/internal/mysql/event"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// BinlogFile is a Source that reads a binary log file in memory instead of a running server. It knows column names only if the log was
// written with binlog_row_metadata=FULL.
type BinlogFile struct {
	UUID, Version string
	Set           gtidset.Set // what the file holds
	Log           []byte
}

// Status returns the UUID, version and GTIDs of the file. It implements Source.
func (r BinlogFile) Status(context.Context) (topology.Facts, error) {
	return topology.Facts{UUID: r.UUID, Version: r.Version, Executed: r.Set}, nil
}

// Columns returns nothing, because there is no server to ask. It implements Source.
func (r BinlogFile) Columns(context.Context, string, string) ([]Column, error) { return nil, nil }

// ReadBinlog passes every event of the file to yield. It implements Source.
func (r BinlogFile) ReadBinlog(ctx context.Context, _ gtidset.Set, yield func(raw []byte) (more bool, err error)) error {
	rest, ok := bytes.CutPrefix(r.Log, replication.BinLogFileHeader)
	if !ok {
		return errors.New("what the server sent is no binary log")
	}
	for len(rest) > 0 && ctx.Err() == nil {
		if len(rest) < replication.EventHeaderSize {
			return errors.New("the binary log ends within an event")
		}
		size := event.Size(rest)
		if size < replication.EventHeaderSize || size > int64(len(rest)) {
			return fmt.Errorf("the binary log has an event of %d bytes, %d are left", size, len(rest))
		}
		if more, err := yield(rest[:size]); err != nil || !more {
			return err
		}
		rest = rest[size:]
	}
	return ctx.Err()
}
