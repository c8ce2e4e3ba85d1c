package soak

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"time"
)

// keep writes what explains a round. Begin with timeline.txt: the steps, and each change of the status.
func (r *round) keep(ctx context.Context, dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	writes, err := json.MarshalIndent(r.load.writer.Since(r.began), "", " ")
	files := map[string]string{"timeline.txt": r.timeline(), "writes.json": string(writes)}
	for name, args := range map[string][]string{
		"history.txt": {"history", "-n", "200"}, "history.json": {"history", "-n", "200", "-o", "json"},
		"status.txt": {"status", product}, "status.json": {"status", "-o", "json"}, "explain.txt": {"explain", product},
	} {
		limited, cancel := context.WithTimeout(ctx, 10*time.Second)
		files[name], _ = r.output(limited, args...) // its complaint is evidence too
		cancel()
	}
	return errors.Join(err, writeFiles(dir, files), r.ground.keep(ctx, r, dir))
}

func (g *stageGround) keep(ctx context.Context, r *round, dir string) (failed error) {
	files := map[string]string{"follow.log": g.follower.Output()}
	if g.Dump != nil {
		files["backups.txt"], _ = g.Command(ctx, "backup", "ls", product, "--config", g.Dump.Config) // its complaint is evidence too
		files["dump.log"] = g.Dump.Output()
	}
	if g.Dump != nil && r.spoiled() {
		g.Dump.Kill() // the store must stand still
		failed = os.CopyFS(filepath.Join(dir, "store"), os.DirFS(g.Dump.Dir))
	}
	for _, w := range g.Watchers {
		files[w.Name+".log"] = w.Output()
	}
	for _, s := range g.Chain.Servers {
		for _, name := range []string{"error.log", "guard.log", "rewind.log"} {
			if text, err := os.ReadFile(filepath.Join(s.Dir, name)); err == nil {
				files[s.Name+"-"+name] = string(text)
			}
		}
	}
	return errors.Join(failed, writeFiles(dir, files))
}

func writeFiles(dir string, files map[string]string) (failed error) {
	for name, text := range files {
		failed = errors.Join(failed, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	return failed
}
