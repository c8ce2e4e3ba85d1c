package main

import (
	"bufio"
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"github.com/failoverd/failoverd/testenv"
)

const mysql2Version = "3.27.0"

var (
	//go:embed client.php
	phpClient string
	//go:embed client.js
	nodeClient string
)

// settings tell a client what to do. The programs of other languages get them as JSON.
type settings struct {
	Name        string `json:"name"` // begins the IDs of its transactions
	Counter     int    `json:"counter"`
	Host        string `json:"host"`
	Port        int    `json:"port"`
	Socket      string `json:"socket"`
	User        string `json:"user"`
	Password    string `json:"password"`
	TLS         bool   `json:"tls"`
	Pooled      bool   `json:"pooled"`
	Connections int    `json:"connections"`
	RestMs      int64  `json:"restMs"`
}

// programs are the command lines that run the clients, but for their settings.
type programs struct {
	php, node []string
}

// findPrograms unpacks PHP and installs mysql2 into the cache directory, once. Debian's Node.js runs only where it is installed.
func findPrograms(ctx context.Context) (p programs, err error) {
	for _, name := range []string{"node", "npm"} {
		if _, err := exec.LookPath(name); err != nil {
			return p, fmt.Errorf("%w: install the packages nodejs and npm", err)
		}
	}
	tools, err := testenv.FindTools(ctx, "php-mysql", say, "php-cli", "php-mysql")
	if err != nil {
		return p, err
	}
	php, _ := filepath.Glob(filepath.Join(tools.Root, "usr/bin/php[0-9]*"))
	pdo, _ := filepath.Glob(filepath.Join(tools.Root, "usr/lib/php/*/pdo.so"))
	if len(php) == 0 || len(pdo) == 0 {
		return p, fmt.Errorf("PHP with PDO is not in %s", tools.Root)
	}
	p.php = append(tools.Env, php[0], "-n", "-d", "extension_dir="+filepath.Dir(pdo[0]), "-d", "extension=pdo", "-d", "extension=mysqlnd",
		"-d", "extension=pdo_mysql", "-d", "display_errors=stderr", "-r", phpClient[len("<?php"):])
	modules, err := testenv.Cached(ctx, "mysql2-"+mysql2Version, func() { say("waiting for another process that installs mysql2") },
		func(dir string) error {
			say("installing mysql2 with npm")
			install := exec.CommandContext(ctx, "npm", "install", "--prefix", dir, "--ignore-scripts", "--no-audit", "mysql2@"+mysql2Version)
			if out, err := install.CombinedOutput(); err != nil {
				return fmt.Errorf("npm install: %w: %s", err, out)
			}
			return nil
		})
	p.node = []string{"NODE_PATH=" + filepath.Join(modules, "node_modules"), "node", "-e", nodeClient}
	return p, err
}

// start runs the applications until stop is called.
func (p programs) start(ctx context.Context, d *deployment, apps []*application, rest time.Duration) (stop func(), err error) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	stop = func() {
		cancel()
		running.Wait()
	}
	for i, app := range apps {
		s := d.settingsFor(app.transport)
		s.Counter, s.Pooled, s.Connections, s.RestMs = i, app.pooled, connections, rest.Milliseconds()
		run, processes := func(s settings) error { return runGo(ctx, app, s) }, 1
		switch app.driver {
		case pdo:
			run, processes = func(s settings) error { return runProgram(ctx, p.php, app, s) }, connections
		case mysql2:
			run = func(s settings) error { return runProgram(ctx, p.node, app, s) }
		}
		if err := d.addCounter(ctx, i); err != nil {
			stop()
			return nil, err
		}
		for process := range processes {
			own := s
			own.Name = strconv.Itoa(i) + "-" + strconv.Itoa(process)
			running.Go(func() {
				if err := run(own); ctx.Err() == nil {
					d.abort(fmt.Errorf("%s ended early: %w", app.kind, err))
				}
			})
		}
	}
	return stop, nil
}

// runProgram notes what a client prints until it ends. It ends by itself when nobody reads that any more.
func runProgram(ctx context.Context, command []string, app *application, s settings) error {
	argument, err := json.Marshal(s)
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, "env", command...)
	cmd.Args, cmd.Stderr = append(cmd.Args, string(argument)), os.Stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	for lines := bufio.NewScanner(out); lines.Scan(); {
		var t transaction
		if err := json.Unmarshal(lines.Bytes(), &t); err != nil {
			t = transaction{Outcome: failed, Error: "it printed " + lines.Text()}
		}
		app.note(t)
	}
	return cmd.Wait()
}
