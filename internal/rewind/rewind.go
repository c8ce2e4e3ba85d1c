package rewind

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/mysql/datadir"
	"github.com/failoverd/failoverd/internal/mysql/errant"
	"github.com/failoverd/failoverd/internal/object"
)

// Options configures Run: the server's files, the timeout, and a local store for the transactions that are cut off.
type Options struct {
	DataDir string
	// LogBin is the value of log_bin: a name in the data directory, or a path, without an extension.
	LogBin string
	// Wait limits the total time of all requests to the watchers, because the server's start waits for them.
	Wait time.Duration
	// DryRun reports what would be done, and changes nothing.
	DryRun bool
	// Keep opens the local store for the removed transactions. It is used if no store of the watchers accepts them.
	Keep func(ctx context.Context) (object.Store, error)
	// KeptAt is the name of that local store, for messages.
	KeptAt string
	// Answered, if set, is called when the binary log was read and the watchers have answered what to do with it.
	Answered func()
}

// Watchers is the watchers' API, which decides which transactions are cut off the binary log.
type Watchers interface {
	Rewind(ctx context.Context, ask api.RewindRequest) (api.RewindReply, error)
}

// pollInterval is the pause between two requests while the watchers have not decided.
const pollInterval = 200 * time.Millisecond

// Run cuts the transactions that the chain lacks off a stopped server's binary log, and reports to out. It changes nothing if the watchers
// do not answer, the server runs, or crash recovery might not roll all of them back. The server may start after any result, even an error,
// because the watchers check what it holds.
func Run(ctx context.Context, o Options, watchers Watchers, out io.Writer) error {
	log, err := Open(o.DataDir, o.LogBin)
	if err != nil {
		fmt.Fprintf(out, "nothing was changed: %s\n", err)
		return nil
	}
	if err := datadir.CheckServerStopped(o.DataDir); err != nil && !o.DryRun {
		fmt.Fprintf(out, "nothing was changed: %s\n", err)
		return nil
	}
	asking, cancel := context.WithTimeout(ctx, o.Wait)
	defer cancel()
	ask := api.RewindRequest{UUID: log.UUID, Version: log.Version, Held: log.Held}
	for {
		reply, err := awaitDecision(asking, watchers, ask)
		if err == nil && o.Answered != nil {
			o.Answered()
		}
		if err != nil || reply.Cut.Empty() {
			fmt.Fprintf(out, "nothing was changed: %s\n", describeRefusal(reply, err))
			return nil
		}
		end, err := log.End(reply.Cut)
		if err != nil {
			fmt.Fprintf(out, "nothing was changed, so the server may have to be cloned: %s\n", err)
			return nil
		}
		if o.DryRun {
			fmt.Fprintf(out, "%s. The last %d bytes of %s would be cut off: %s\n", reply.Why, end.Bytes, log.Path, strings.Join(end.Kinds, "; "))
			return nil
		}
		saved, err := saveTail(asking, watchers, ask, reply, end, o)
		if err != nil || saved.Saved == "" && !saved.Again {
			fmt.Fprintf(out, "nothing was changed: %s\n", describeRefusal(saved, err))
			return nil
		}
		if saved.Saved == "" {
			continue // the chain moved on meanwhile
		}
		if err := errors.Join(datadir.CheckServerStopped(o.DataDir), log.checkUnchanged()); err != nil { // the questions took time
			fmt.Fprintf(out, "nothing was changed: %s\n", err)
			return nil
		}
		if err := end.Cut(); err != nil {
			return fmt.Errorf("cutting %s: %w", log.Path, err)
		}
		fmt.Fprintf(out, "%s. They are in %s. The last %d bytes of %s were cut off, and MySQL rolls them back now\n", reply.Why,
			saved.Saved, end.Bytes, log.Path)
		return nil
	}
}

// describeRefusal returns the reason why nothing is cut off, from the watchers' reply or the error.
func describeRefusal(reply api.RewindReply, err error) string {
	switch {
	case err == nil && reply.Unsaved != "":
		return reply.Unsaved
	case err == nil:
		return reply.Why
	case reply.Why != "":
		return reply.Why + " (" + err.Error() + ")"
	}
	return err.Error()
}

// awaitDecision repeats the request until the watchers have decided what to cut off the binary log, or ctx ends.
func awaitDecision(ctx context.Context, watchers Watchers, ask api.RewindRequest) (last api.RewindReply, err error) {
	for {
		reply, err := watchers.Rewind(ctx, ask)
		if err == nil && !reply.Again {
			return reply, nil
		}
		if err == nil {
			last = reply
		}
		if !retry.Sleep(ctx, pollInterval) {
			return last, errors.Join(err, context.Cause(ctx))
		}
	}
}

// saveTail sends end, the transactions to be cut off the binary log, to the watchers, who store and journal them. ask and reply are the
// exchange in which the watchers decided on the cut. If no store takes the transactions, saveTail keeps them on this host.
func saveTail(ctx context.Context, watchers Watchers, ask api.RewindRequest, reply api.RewindReply, end *Tail,
	o Options) (api.RewindReply, error) {
	log, err := end.readAsBinlog()
	if err != nil {
		return api.RewindReply{}, err
	}
	ask.Cut, ask.Log = reply.Cut, log
	saved, err := watchers.Rewind(ctx, ask)
	if err != nil || saved.Unsaved == "" {
		return saved, err
	}
	where := ""
	kept, err := o.Keep(ctx)
	if err == nil {
		where, err = errant.Save(ctx, errant.BinlogFile{UUID: ask.UUID, Version: ask.Version, Set: reply.Cut, Log: log}, kept,
			errant.Request{Product: reply.Product, Server: reply.Server, Set: reply.Cut, CutOff: true, Recipients: saved.Recipients})
	}
	if err != nil {
		return saved, fmt.Errorf("%s; nor could they be kept here: %w", saved.Unsaved, err)
	}
	host, _ := os.Hostname()
	ask.Log, ask.Kept = nil, fmt.Sprintf("%s:%s/%s", host, strings.TrimSuffix(o.KeptAt, "/"), where)
	return watchers.Rewind(ctx, ask)
}

// readAsBinlog returns the transactions to be cut off as a complete binary log file, with header and format description.
func (e *Tail) readAsBinlog() ([]byte, error) {
	if e.Bytes > api.MaxLog {
		return nil, fmt.Errorf("%w: its end is %d MB long, and at most %d MB are saved", ErrCannotRewind, e.Bytes>>20, api.MaxLog>>20)
	}
	file, err := os.Open(e.Log.Path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	out := append([]byte(nil), replication.BinLogFileHeader...)
	out = append(out, e.Log.format...)
	events := make([]byte, e.Bytes)
	if _, err := file.ReadAt(events, e.At); err != nil {
		return nil, err
	}
	return append(out, events...), nil
}
