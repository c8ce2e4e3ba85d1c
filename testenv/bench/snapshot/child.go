package snapshot

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"runtime/pprof"

	"github.com/failoverd/failoverd/internal/backup/dump"
	loading "github.com/failoverd/failoverd/internal/backup/load"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/object/s3"
	"github.com/failoverd/failoverd/internal/object/storeurl"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/take"
	"github.com/failoverd/failoverd/testenv/bench/harness"
)

// ChildCommand is the command under which the benchmark runs this program again, for a snapshot or a restore beside other tools.
const ChildCommand = "snapshot-child"

// ChildFlags declares the flags of ChildCommand.
func ChildFlags(f *flag.FlagSet) harness.Run {
	what, addr := f.String("do", "", "take, restore or restore-new"), f.String("addr", "", "the server, or for restore-new its mysqld")
	store, profile := f.String("store", "", "the directory of the store"), f.String("profile", "", "a file for a CPU profile")
	workers := f.Int("workers", 0, "sessions that work side by side")
	return func(ctx context.Context, _ string) error {
		return runChild(ctx, *what, *addr, *store, *workers, *profile)
	}
}

// childResult is what a process of its own says of its work.
type childResult struct {
	Read, Stored int64 // bytes, the former canonical
}

// runChild does one thing, so that its memory and CPU can be told.
func runChild(ctx context.Context, what, addr, storeDir string, workers int, profile string) error {
	if profile != "" {
		file, err := os.Create(profile)
		if err != nil {
			return err
		}
		defer file.Close()
		if err := pprof.StartCPUProfile(file); err != nil {
			return err
		}
		defer pprof.StopCPUProfile()
	}
	switch what {
	case "take":
		return takeChild(ctx, storeDir, mysql.Config{Addr: addr, Account: reader}, workers)
	case "restore":
		return restoreChild(ctx, storeDir, mysql.Config{Addr: addr, Account: filler}, loading.Options{Workers: workers})
	case "restore-new":
		return restoreNewChild(ctx, storeDir, addr, workers)
	}
	return fmt.Errorf("no child does %q", what)
}

// takeChild takes a full snapshot, and prints a childResult.
func takeChild(ctx context.Context, storeDir string, cfg mysql.Config, workers int) error {
	store, err := storeurl.Open(ctx, "file://"+storeDir, s3.Options{})
	if err != nil {
		return err
	}
	codec, err := snapshot.NewCodec()
	if err != nil {
		return err
	}
	m, err := take.Logical(ctx, take.Request{Source: dump.New(cfg), Store: store, Codec: codec, Product: "bench", Epoch: 1,
		Server: "db1", Workers: workers})
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(childResult{Read: m.Totals.ReadBytes, Stored: m.Totals.StoredBytes})
}
