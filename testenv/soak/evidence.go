package soak

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// keep writes what explains a round. Begin with timeline.txt: the steps, and each change of the status.
func (r *round) keep(ctx context.Context, dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	writes, failed := json.MarshalIndent(r.load.writer.Since(r.began), "", " ")
	files := map[string][]byte{"timeline.txt": []byte(r.timeline()), "writes.json": writes}
	for name, args := range map[string][]string{
		"history.txt": {"history", "-n", "200"}, "history.json": {"history", "-n", "200", "-o", "json"},
		"status.json": {"status", "-o", "json"}, "explain.txt": {"explain", r.Product},
	} {
		limited, cancel := context.WithTimeout(ctx, 10*time.Second)
		out, _ := r.Command(limited, slices.Concat(args, r.Flags)...) // its complaint is evidence too
		cancel()
		files[name] = []byte(out)
	}
	files["follow.log"] = []byte(r.load.follower.Output())
	if r.Dump != nil {
		listed, _ := r.Command(ctx, "backup", "ls", r.Product, "--config", r.Dump.Config) // its complaint is evidence too
		r.Dump.Kill()                                                                     // the store must stand still
		files["backups.txt"], files["dump.log"] = []byte(listed), []byte(r.Dump.Output())
		failed = errors.Join(failed, os.CopyFS(filepath.Join(dir, "store"), os.DirFS(r.Dump.Dir)))
	}
	for _, w := range r.Watchers {
		files[w.Name+".log"] = []byte(w.Output())
	}
	for _, s := range r.Chain.Servers {
		for _, name := range []string{"error.log", "guard.log", "rewind.log"} {
			if text, err := os.ReadFile(filepath.Join(s.Dir, name)); err == nil {
				files[s.Name+"-"+name] = text
			}
		}
	}
	for name, text := range files {
		failed = errors.Join(failed, os.WriteFile(filepath.Join(dir, name), text, 0o644))
	}
	return failed
}
