package stage

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/testenv"
)

// restartCommand asks supervise for a restart by a file in the server's directory, and fails when the server stays down.
const restartCommand = `cd '%s' && touch restart && while test -e restart; do sleep 0.1; done; ! cat stays-down 2>/dev/null`

// KeepDown has a restart by its guard leave the server stopped, and fail with these words.
func KeepDown(server *testenv.Server, words string) error {
	return os.WriteFile(filepath.Join(server.Dir, "stays-down"), []byte(words), 0o644)
}

// restartIfAsked does what restartCommand asks for.
func restartIfAsked(ctx context.Context, server *testenv.Server) {
	asked := filepath.Join(server.Dir, "restart")
	if _, err := os.Stat(asked); err != nil {
		return
	}
	_ = server.Stop(ctx) // the guard notices a server that still runs
	if _, err := os.Stat(filepath.Join(server.Dir, "stays-down")); err != nil {
		_ = server.Start(ctx)
	}
	_ = os.Remove(asked)
}

// rewindServers gives each server a certificate of its own, a guard, and "failoverd rewind" before each start. What that says is
// in rewind.log beside the data directory.
func (s *Stage) rewindServers(endpoints string) error {
	for _, server := range s.Chain.Servers {
		if err := s.issue("guard-"+server.Name, server.Name, pki.RoleGuard, server.Host); err != nil {
			return err
		}
		guard, err := s.Chain.StartProgram(context.Background(), server.Name, "guard-"+server.Name, filepath.Join(server.Dir, "guard.log"),
			s.options.Binary, "guard", "--restart-command", fmt.Sprintf(restartCommand, server.Dir),
			"--datadir", filepath.Join(server.Dir, "data"), "--endpoints", endpoints,
			"--ca", s.path("ca.pem"), "--cert", s.path("guard-"+server.Name+".pem"), "--key", s.path("guard-"+server.Name+".key"))
		if err != nil {
			return err
		}
		s.Guards = append(s.Guards, guard)
		server.Before = func(ctx context.Context) error {
			said, err := s.Command(ctx, "rewind", "--datadir", filepath.Join(server.Dir, "data"), "--endpoints", endpoints,
				"--ca", s.path("ca.pem"), "--cert", s.path("guard-"+server.Name+".pem"), "--key", s.path("guard-"+server.Name+".key"))
			log, openErr := os.OpenFile(filepath.Join(server.Dir, "rewind.log"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
			if openErr == nil {
				_, _ = log.WriteString(said)
				_ = log.Close()
			}
			return err
		}
	}
	s.supervise()
	return nil
}

// supervise starts servers again that their guards ended, and restarts those whose guards ask for it, as systemd does.
func (s *Stage) supervise() {
	ctx, cancel := context.WithCancel(context.Background())
	var all sync.WaitGroup
	for _, server := range s.Chain.Servers {
		all.Go(func() {
			tick := time.NewTicker(100 * time.Millisecond)
			defer tick.Stop()
			for ctx.Err() == nil {
				restartIfAsked(ctx, server)
				if server.Died() {
					_ = server.Start(ctx) // it is tried again, and its log says why
				}
				select {
				case <-tick.C:
				case <-ctx.Done():
				}
			}
		})
	}
	s.unguard = func() { cancel(); all.Wait() }
}
