package stage

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/freeport"
	"github.com/failoverd/failoverd/testenv/ledger"
)

// Web is one web server: a process that writes through its rendered config, and the follower that keeps this config up
// to date.
type Web struct {
	Name   string
	Server *testenv.Program
	Follow *testenv.Program
	// Ledger is the file in which the server notes each write's outcome.
	Ledger string
}

// webTemplate is the config file of a demo web server.
const webTemplate = `{{with product %q}}{"host": {{json .Writer.Host}}, "port": {{.Writer.Port}}, "epoch": {{.Epoch}}}{{end}}
`

// StartWebs starts the web servers and waits until they write. New does that, unless the product is left out or in observe mode.
func (s *Stage) StartWebs(ctx context.Context) error {
	if s.options.Webs < 0 {
		return nil
	}
	s.options.Progress("starting the web servers")
	if err := os.Setenv(WebPasswordEnv, testenv.Accounts.App.Password); err != nil {
		return err
	}
	for i := range s.options.Webs {
		if err := s.startWeb(fmt.Sprintf("web%d", i+1)); err != nil {
			return err
		}
	}
	for _, w := range s.Webs {
		if err := await(ctx, w.Name+" to write", timeout, func(context.Context) error {
			writes, err := ledger.ReadFile(w.Ledger)
			if err == nil && len(writes.Acked()) == 0 {
				err = errors.New("no write acknowledged yet; " + tail(w.Follow.Output()))
			}
			return err
		}); err != nil {
			return err
		}
	}
	return nil
}

// WebPasswordEnv is the environment variable with the web servers' MySQL password.
const WebPasswordEnv = "FAILOVERD_DEMO_PASSWORD"

func (s *Stage) startWeb(name string) error {
	dir, certificate := s.path(name), pki.RoleFollower
	var webFlags, followFlags []string
	if s.options.Proxied {
		port, err := freeport.Reserve("127.0.0.1")
		if err := errors.Join(err, s.issue(name, name, pki.RoleFollower, "127.0.0.1")); err != nil {
			return err
		}
		proxy := fmt.Sprintf("127.0.0.1:%d", port)
		certificate, webFlags, followFlags = name, []string{"--proxy", proxy}, []string{"--proxy", s.Product + "=" + proxy}
	}
	config, err := s.followConfig(name, certificate, fmt.Sprintf(webTemplate, s.Product),
		fmt.Sprintf("read -r pid < %s && kill -HUP \"$pid\"", filepath.Join(dir, "web.pid")))
	if err != nil {
		return err
	}
	w := &Web{Name: name, Ledger: filepath.Join(dir, "ledger.jsonl")}
	s.Webs = append(s.Webs, w)
	args := []string{"demo", "web", "--name", name, "--config", filepath.Join(dir, "db.json"), "--pid-file", filepath.Join(dir, "web.pid"),
		"--ledger", w.Ledger, "--user", testenv.Accounts.App.User, "--database", testenv.Database}
	args = append(args, webFlags...)
	args = append(args, "--rate", strconv.Itoa(s.options.Rate))
	if w.Server, err = testenv.StartProgram(name, filepath.Join(dir, "web.log"), s.options.Binary, args...); err != nil {
		return err
	}
	w.Follow, err = testenv.StartProgram(name+"-follow", filepath.Join(dir, "follow.log"), s.options.Binary,
		append([]string{"follow", "--config", config}, followFlags...)...)
	return err
}

// Stop ends the server's writing, so that its ledger is final.
func (w *Web) Stop() error { return w.Server.Stop(5 * time.Second) }

func (w *Web) close() {
	for _, p := range []*testenv.Program{w.Server, w.Follow} {
		if p != nil {
			p.Kill()
		}
	}
}

func tail(text string) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	return lines[len(lines)-1]
}
