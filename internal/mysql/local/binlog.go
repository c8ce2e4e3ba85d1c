package local

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/failoverd/failoverd/internal/mysql/errant"
	"github.com/failoverd/failoverd/internal/mysql/event"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Describe names what the transactions of set have changed, in a few lines without passwords. f describes the server.
func (s Server) Describe(ctx context.Context, f Facts, set gtidset.Set) ([]string, error) {
	return errant.Summarize(ctx, logFiles{s, f}, set)
}

// GTIDs returns a variable that holds a GTID set, such as gtid_executed.
func (s Server) GTIDs(ctx context.Context, variable string) (gtidset.Set, error) {
	rows, err := s.run(ctx, []string{"SELECT HEX(@@GLOBAL." + variable + ")"}) // performance_schema cuts long values
	if err != nil {
		return gtidset.Set{}, err
	}
	return gtidset.Parse(unhex(strings.Join(slices.Concat(rows...), "")))
}

// logFiles reads the binary log from its files, because root has no password for the replication protocol. It implements errant.Source.
type logFiles struct {
	server Server
	facts  Facts
}

func (l logFiles) Status(ctx context.Context) (f topology.Facts, err error) {
	if f.Executed, err = l.server.GTIDs(ctx, "gtid_executed"); err == nil {
		f.Purged, err = l.server.GTIDs(ctx, "gtid_purged")
	}
	return f, err
}

func (logFiles) Columns(context.Context, string, string) ([]errant.Column, error) { return nil, nil }

// ReadBinlog begins at the newest file before which the server has logged only transactions of without.
func (l logFiles) ReadBinlog(ctx context.Context, without gtidset.Set, yield func([]byte) (bool, error)) error {
	logs, err := l.server.run(ctx, []string{"SHOW BINARY LOGS"})
	if err != nil {
		return err
	}
	var statements []string
	for _, log := range logs {
		statements = append(statements, "SHOW BINLOG EVENTS IN "+sqltext.String(log[0])+" LIMIT 1, 1")
	}
	previous, err := l.server.run(ctx, statements)
	if err != nil {
		return err
	}
	first := 0
	for i, row := range previous {
		set, err := gtidset.Parse(strings.ReplaceAll(row[len(row)-1], `\n`, ""))
		if err == nil && len(previous) == len(logs) && without.Contains(set) {
			first = i
		}
	}
	for _, log := range logs[first:] {
		path := filepath.Join(filepath.Dir(l.facts.Variables["log_bin_basename"]), log[0])
		if more, err := readEvents(ctx, path, yield); err != nil || !more {
			return err
		}
	}
	return nil
}

// readEvents gives each event of a binary log file to yield, and reports whether that wants more.
func readEvents(ctx context.Context, path string, yield func([]byte) (bool, error)) (more bool, err error) {
	magic := string(replication.BinLogFileHeader)
	file, err := os.Open(path)
	if err != nil {
		return false, err
	}
	defer file.Close()
	from := bufio.NewReaderSize(file, 1<<20)
	if begins, _ := from.Peek(len(magic)); string(begins) != magic {
		return false, fmt.Errorf("%s is encrypted, or no binary log", path)
	}
	_, _ = from.Discard(len(magic)) // Peek has buffered them
	for ctx.Err() == nil {
		header, err := from.Peek(replication.EventHeaderSize)
		var raw []byte
		if err == nil {
			raw = make([]byte, max(event.Size(header), replication.EventHeaderSize))
			_, err = io.ReadFull(from, raw)
		}
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) { // the server is writing that event
			return true, nil
		}
		if err != nil {
			return false, err
		}
		if more, err := yield(raw); err != nil || !more {
			return false, err
		}
	}
	return false, ctx.Err()
}
