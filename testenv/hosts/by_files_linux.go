package hosts

import (
	"context"
	_ "embed"
	"os"
	"path/filepath"
)

//go:embed by_files.sh
var byFilesScript []byte

// SetUpByFiles makes a product shop in mode auto without init and enroll: watchers on db1 to db3, a server and a guard on each host,
// and on db4 the dump service and a proxy at 127.0.0.1:6446. /mnt/operator.env has the variables of an operator.
func (s *Site) SetUpByFiles(ctx context.Context) error {
	for _, stage := range []struct {
		name  string
		hosts []*Host
	}{
		{"keys", s.Hosts[:1]}, {"database", s.Hosts}, {"link", s.Hosts}, {"watcher", s.Hosts[:3]}, {"inventory", s.Hosts[:1]},
		{"guard", s.Hosts}, {"dump_and_web", s.Hosts[3:]},
	} {
		if err := s.stage(ctx, stage.name, stage.hosts...); err != nil {
			return err
		}
	}
	return nil
}

// stage runs a function of by_files.sh on some hosts at once.
func (s *Site) stage(ctx context.Context, name string, hosts ...*Host) error {
	if err := os.WriteFile(filepath.Join(s.Share, "by_files.sh"), byFilesScript, 0o644); err != nil {
		return err
	}
	return Each(hosts, func(h *Host) error {
		_, err := h.Run(ctx, "set -a; "+s.Assignments()+"bash /mnt/by_files.sh "+name)
		return err
	})
}
