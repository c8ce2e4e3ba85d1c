package ledger

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"
)

// line is a write in a ledger file. The web servers of released programs write it too, so its keys stay.
type line struct {
	ID      string  `json:"id"`
	Outcome Outcome `json:"o"`
	// Known is in microseconds of Unix time, Took in microseconds.
	Known int64  `json:"t"`
	Took  int64  `json:"d"`
	Epoch uint64 `json:"e"`
	Error string `json:"err,omitempty"`
}

func (l line) write() Write {
	return Write{ID: l.ID, Epoch: l.Epoch, Sent: time.UnixMicro(l.Known - l.Took), Known: time.UnixMicro(l.Known), Outcome: l.Outcome,
		Error: l.Error}
}

// appendLine reports a failure on the standard error, which is the web server's log.
func appendLine(file io.Writer, w Write) {
	l := line{ID: w.ID, Outcome: w.Outcome, Known: w.Known.UnixMicro(), Took: w.Known.Sub(w.Sent).Microseconds(), Epoch: w.Epoch,
		Error: w.Error}
	if err := json.NewEncoder(file).Encode(l); err != nil {
		fmt.Fprintln(os.Stderr, "ledger:", err)
	}
}

// ReadFile returns the writes that a ledger file has so far, in the order in which they ended.
func ReadFile(path string) (all Writes, err error) {
	for tail := (Tail{Path: path}); ; {
		before := tail.offset
		more, err := tail.Read()
		// A read of less than half a chunk has reached the end. Another would only follow the writer.
		if all = append(all, more...); err != nil || tail.offset-before < tailChunk/2 {
			return all, err
		}
	}
}

// Tail reads a ledger file while a web server still writes it, each line once.
// The zero value of Path is not usable; nothing needs closing.
type Tail struct {
	// Path is the ledger file; it may not exist yet.
	Path string

	offset int64
}

// tailChunk bounds what one Read takes in, in bytes.
const tailChunk = 4 << 20

// Read returns the writes that were noted since the last call. A line that is
// being written is left for the next call. The error is of the file, or says
// which line is no write; the lines before it are returned with it.
func (t *Tail) Read() (Writes, error) {
	file, err := os.Open(t.Path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer file.Close()
	data, err := io.ReadAll(io.NewSectionReader(file, t.offset, tailChunk))
	if err != nil {
		return nil, err
	}
	var out Writes
	for {
		end := bytes.IndexByte(data, '\n')
		if end < 0 {
			return out, nil
		}
		var l line
		if err := json.Unmarshal(data[:end], &l); err != nil {
			return out, fmt.Errorf("%s at byte %d: %w", t.Path, t.offset, err)
		}
		out = append(out, l.write())
		t.offset += int64(end) + 1
		data = data[end+1:]
	}
}
