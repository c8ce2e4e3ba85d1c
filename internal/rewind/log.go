package rewind

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/failoverd/failoverd/internal/mysql/datadir"
	logevent "github.com/failoverd/failoverd/internal/mysql/event"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Log is the newest file of a server's binary log, read while the server is stopped.
type Log struct {
	Path string
	// UUID is the server_uuid. Version is the MySQL version that wrote the file.
	UUID, Version string
	// Held is the set of all transactions in the binary log, including earlier files. Earlier is the set in the earlier files only.
	Held, Earlier gtidset.Set

	dataDir string
	opened  os.FileInfo // the state of the file before it was read
	crashed bool        // the file was not closed, so the next start runs crash recovery
	format  []byte      // the format description event, which is needed to parse other events
	size    int64       // the offset of the end of the last complete event
}

// Open reads the last file of the binary log in a data directory. base is the value of log_bin, without an extension.
func Open(dataDir, base string) (*Log, error) {
	if !filepath.IsAbs(base) {
		base = filepath.Join(dataDir, base)
	}
	uuid, err := datadir.ServerUUID(dataDir)
	if err != nil {
		return nil, err
	}
	path, err := lastFile(dataDir, base+".index")
	if err != nil {
		return nil, err
	}
	opened, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	l := &Log{Path: path, UUID: uuid, dataDir: dataDir, opened: opened}
	err = l.forEachEvent(0, func(_ int64, raw []byte) error {
		switch kind := logevent.Type(raw); {
		case kind == replication.FORMAT_DESCRIPTION_EVENT:
			l.crashed = raw[17]&binlogInUseFlag != 0
			raw[17] &^= binlogInUseFlag // its checksum was made without this flag
			l.format = bytes.Clone(raw)
		case kind == replication.PREVIOUS_GTIDS_EVENT, isGTID(kind):
		default:
			return nil
		}
		return l.recordEvent(raw)
	})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return l, nil
}

// checkUnchanged returns an error when the file was written to since Open. A server's crash recovery also counts as a write.
func (l *Log) checkUnchanged() error {
	now, err := os.Stat(l.Path)
	if err == nil && (now.Size() != l.opened.Size() || !now.ModTime().Equal(l.opened.ModTime())) {
		err = fmt.Errorf("%s was written to meanwhile", l.Path)
	}
	return err
}

// binlogInUseFlag marks the binary log of a server that is running or has crashed (LOG_EVENT_BINLOG_IN_USE_F).
const binlogInUseFlag = 1

func isGTID(kind replication.EventType) bool {
	return kind == replication.GTID_EVENT || kind == replication.GTID_TAGGED_LOG_EVENT
}

// recordEvent updates the log's version and GTID sets from a format description, previous-GTIDs or GTID event.
func (l *Log) recordEvent(raw []byte) error {
	parser := l.newParser()
	if parser == nil {
		return errors.New("it does not begin with the description of its format")
	}
	e, err := parser.Parse(raw)
	if err != nil {
		return err
	}
	switch parsed := e.Event.(type) {
	case *replication.FormatDescriptionEvent:
		l.Version = parsed.ServerVersion
	case *replication.PreviousGTIDsEvent:
		l.Earlier, err = gtidset.Parse(parsed.GTIDSets)
		l.Held = l.Earlier
	default:
		var gtid gtidset.Set
		gtid, _, err = logevent.GTIDOf(e.Event)
		l.Held = l.Held.Union(gtid)
	}
	return err
}

// newParser returns a parser for the log's events, or nil if the file has no valid format description.
func (l *Log) newParser() *replication.BinlogParser {
	parser := replication.NewBinlogParser()
	parser.SetVerifyChecksum(true)
	// The rows are not needed, and each event is forgotten before the next is read.
	parser.SetRowsEventDecodeFunc(func(*replication.RowsEvent, []byte) error { return nil })
	if l.format == nil {
		return nil
	}
	if _, err := parser.Parse(l.format); err != nil {
		return nil
	}
	return parser
}

// maxEventBytes is more than any event of MySQL takes.
const maxEventBytes = 3 << 30

// forEachEvent calls do for each complete event, starting at the offset from. The file of a killed server may end within an event.
func (l *Log) forEachEvent(from int64, do func(at int64, raw []byte) error) error {
	file, err := os.Open(l.Path)
	if err != nil {
		return err
	}
	defer file.Close()
	magic := make([]byte, 4)
	if _, err := io.ReadFull(file, magic); err != nil {
		return fmt.Errorf("it is no binary log: %w", err)
	}
	switch {
	case bytes.Equal(magic, logevent.EncryptedMagic):
		return errors.New("it is encrypted, and only the server can read it")
	case !bytes.Equal(magic, replication.BinLogFileHeader):
		return errors.New("it is no binary log")
	}
	at := max(from, int64(len(magic)))
	if _, err := file.Seek(at, io.SeekStart); err != nil {
		return err
	}
	reader := bufio.NewReaderSize(file, 1<<20)
	var buffer []byte
	for {
		header, err := reader.Peek(replication.EventHeaderSize)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}
		size := logevent.Size(header)
		if size < replication.EventHeaderSize || size > maxEventBytes {
			return fmt.Errorf("the event at %d cannot be read", at)
		}
		if int64(cap(buffer)) < size {
			buffer = make([]byte, size)
		}
		buffer = buffer[:size]
		if _, err := io.ReadFull(reader, buffer); errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return err
		}
		if err := do(at, buffer); err != nil {
			return err
		}
		at += size
	}
	l.size = at
	return nil
}

// lastFile returns the path of the newest file in a binary log index.
func lastFile(dataDir, index string) (string, error) {
	text, err := os.ReadFile(index)
	if err != nil {
		return "", err
	}
	lines := strings.Fields(string(text))
	if len(lines) == 0 {
		return "", fmt.Errorf("%s names no file", index)
	}
	last := lines[len(lines)-1]
	if !filepath.IsAbs(last) {
		last = filepath.Join(dataDir, last)
	}
	return last, nil
}
