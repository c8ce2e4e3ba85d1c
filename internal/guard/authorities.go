package guard

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/google/renameio/v2"
	"github.com/hashicorp/go-hclog"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/mysql/datadir"
	"github.com/failoverd/failoverd/internal/topology"
)

// AuthorityKeeper keeps the CAs of the product's other servers in the data directory, so that mysqld can verify its source or donor.
type AuthorityKeeper struct {
	Ask func(context.Context, api.AuthoritiesRequest) (api.AuthoritiesReply, error)
}

// Run stores what the leader sends, until ctx ends.
func (k AuthorityKeeper) Run(ctx context.Context, dataDir string, logger hclog.Logger) {
	logged := ""
	for ctx.Err() == nil {
		uuid, err := datadir.ServerUUID(dataDir)
		var reply api.AuthoritiesReply
		if err == nil {
			reply, err = k.Ask(ctx, api.AuthoritiesRequest{UUID: uuid, Has: digestAuthorities(dataDir)})
		}
		if err != nil { // the guard's own poll logs why no leader answers
			retry.Sleep(ctx, certificatePause)
			continue
		}
		if len(reply.Files) == 0 {
			continue
		}
		pid, _ := proc.findMysqld(dataDir)
		if pid == 0 { // the directory may be about to be replaced or unmounted
			retry.Sleep(ctx, certificatePause)
			continue
		}
		// In the guard's own sandbox the data directory is read-only.
		if err := storeAuthorities(proc.path(pid, "cwd"), reply.Files); err != nil {
			if logged == "" {
				logger.Warn("mysqld cannot verify its source", "error", err)
			}
			logged = err.Error()
			retry.Sleep(ctx, certificatePause)
			continue
		}
		logged = ""
	}
}

// digestAuthorities returns the api.AuthorityDigest of each CA's file that can be read, by its name.
func digestAuthorities(dataDir string) map[string]string {
	digests := map[string]string{}
	entries, _ := os.ReadDir(dataDir) // then the leader counts on none
	for _, entry := range entries {
		if !entry.Type().IsRegular() || !isAuthorityFile(entry.Name()) {
			continue
		}
		if content, err := os.ReadFile(filepath.Join(dataDir, entry.Name())); err == nil {
			digests[entry.Name()] = api.AuthorityDigest(content)
		}
	}
	return digests
}

// storeAuthorities writes files, given by name, into dir.
func storeAuthorities(dir string, files map[string][]byte) error {
	for name, content := range files {
		if !isAuthorityFile(name) {
			return fmt.Errorf("%q is not the name of a CA's file", name)
		}
		err := renameio.WriteFile(filepath.Join(dir, name), content, 0o644, renameio.WithTempDir(dir),
			renameio.WithStaticPermissions(0o644))
		if err != nil {
			return err
		}
	}
	return nil
}

func isAuthorityFile(name string) bool {
	is, _ := filepath.Match(topology.AuthorityFiles, name) // the pattern is valid, and its star matches no slash
	return is
}
