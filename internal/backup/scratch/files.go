package scratch

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"time"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// dataFilePathSetting is the setting that names the files of InnoDB's system tablespace. A server that starts on a physical backup needs
// the same value as the backed-up server.
const dataFilePathSetting = "innodb_data_file_path"

var dataFilePathPattern = regexp.MustCompile(`^[A-Za-z0-9_.:;-]+$`)

// startOnFiles writes config as my.cnf, lets o.Files fill the data directory from a physical backup, and starts the server on it.
func (s *Server) startOnFiles(ctx context.Context, o Options, config string) error {
	if o.Snapshot != "" {
		if err := s.writeRestoreState(restoreState{Snapshot: o.Snapshot, Unpacking: true}); err != nil {
			return err
		}
	}
	if files := o.Settings[dataFilePathSetting]; dataFilePathPattern.MatchString(files) {
		config += fmt.Sprintf("%s=%s\n", dataFilePathSetting, files)
	}
	if err := os.WriteFile(s.configPath(), []byte(config), 0o640); err != nil {
		return err
	}
	if err := o.Files(ctx, s.dataDirPath()); err != nil {
		return err
	}
	first := filepath.Join(s.dir, "first.sql")
	if err := os.WriteFile(first, fmt.Appendf(nil, restoreAccountSQL, s.account.User, s.account.Password), 0o600); err != nil {
		return err
	}
	defer os.Remove(first)
	s.recovers = true
	// The first start with its own my.cnf makes the certificates, which this one does not need.
	return s.start(ctx, append(o.mysqldArgs(), "--init-file="+first,
		"--auto-generate-certs=OFF", "--sha256-password-auto-generate-rsa-keys=OFF"))
}

func (s *Server) dataDirPath() string { return filepath.Join(s.dir, "data") }

// Executed returns the transactions that the server holds.
func (s *Server) Executed(ctx context.Context) (gtidset.Set, error) {
	seen, err := s.readReplicaStatus(ctx, false, false)
	return seen.executed, err
}

var versionPattern = regexp.MustCompile(`Ver (\d+\.\d+\.\d+)`)

// Version returns the version of a mysqld binary, such as 8.4.6. An empty path means FAILOVERD_MYSQLD, or else mysqld on PATH.
func Version(ctx context.Context, mysqld string) (string, error) {
	in, err := findInstall(mysqld)
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	said, err := exec.CommandContext(ctx, in.mysqld, "--no-defaults", "--version").Output()
	if err != nil {
		return "", fmt.Errorf("%s --version: %w", in.mysqld, err)
	}
	found := versionPattern.FindSubmatch(said)
	if found == nil {
		return "", fmt.Errorf("%s --version names no version: %q", in.mysqld, said)
	}
	return string(found[1]), nil
}
