package clients

import (
	"bufio"
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/bench/harness"
)

const mysql2Version = "3.27.0"

var (
	//go:embed client.php
	phpClient string
	//go:embed client.js
	nodeClient string
	//go:embed wpdb.php
	wpdbClient string
	//go:embed client.py
	pythonClient string
	//go:embed Client.java
	javaClient []byte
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
	Idle        bool   `json:"idle"` // for each line of its input it makes one transaction on each connection
	Connections int    `json:"connections"`
	RestMs      int64  `json:"restMs"`
}

// programs are the command lines that run the clients, but for their settings.
type programs map[driver][]string

// findPrograms unpacks PHP, Python and the libraries into the cache directory, once, and compiles the Java client into classes. Debian's
// Node.js and Java run only where they are installed.
func findPrograms(ctx context.Context, classes string) (programs, error) {
	for _, name := range []string{"node", "npm", "java", "javac"} {
		if _, err := exec.LookPath(name); err != nil {
			return nil, fmt.Errorf("%w: install the packages nodejs, npm and default-jdk-headless", err)
		}
	}
	php, err := findPHP(ctx)
	if err != nil {
		return nil, err
	}
	p := programs{
		pdo:  slices.Concat(php, []string{"-r", strings.TrimPrefix(phpClient, "<?php")}),
		wpdb: slices.Concat(php, []string{"-r", strings.TrimPrefix(wpdbClient, "<?php")}),
	}
	if p[mysql2], err = findNode(ctx); err != nil {
		return nil, err
	}
	if p[alchemy], err = findPython(ctx); err != nil {
		return nil, err
	}
	p[hikari], err = findJava(ctx, classes)
	return p, err
}

func findPHP(ctx context.Context) ([]string, error) {
	tools, err := testenv.FindTools(ctx, "php-mysql", harness.Say, "php-cli", "php-mysql")
	if err != nil {
		return nil, err
	}
	php, _ := filepath.Glob(filepath.Join(tools.Root, "usr/bin/php[0-9]*"))
	pdo, _ := filepath.Glob(filepath.Join(tools.Root, "usr/lib/php/*/pdo.so"))
	if len(php) == 0 || len(pdo) == 0 {
		return nil, fmt.Errorf("PHP with PDO is not in %s", tools.Root)
	}
	return append(tools.Env, php[0], "-n", "-d", "extension_dir="+filepath.Dir(pdo[0]), "-d", "extension=pdo", "-d", "extension=mysqlnd",
		"-d", "extension=pdo_mysql", "-d", "extension=mysqli", "-d", "display_errors=stderr"), nil
}

func findNode(ctx context.Context) ([]string, error) {
	modules, err := testenv.Cached(ctx, "mysql2-"+mysql2Version, func() {
		harness.Say("waiting for another process that installs mysql2")
	}, func(dir string) error {
		harness.Say("installing mysql2 with npm")
		install := exec.CommandContext(ctx, "npm", "install", "--prefix", dir, "--ignore-scripts", "--no-audit", "mysql2@"+mysql2Version)
		if out, err := install.CombinedOutput(); err != nil {
			return fmt.Errorf("npm install: %w: %s", err, out)
		}
		return nil
	})
	return []string{"NODE_PATH=" + filepath.Join(modules, "node_modules"), "node", "-e", nodeClient}, err
}

func findPython(ctx context.Context) ([]string, error) {
	// Without TLS, PyMySQL needs cryptography for the first login at a new master.
	tools, err := testenv.FindTools(ctx, "sqlalchemy", harness.Say, "python3-sqlalchemy", "python3-pymysql", "python3-cryptography")
	if err != nil {
		return nil, err
	}
	python, err := tools.Path("python3")
	return append(tools.Env, "PYTHONHOME="+filepath.Join(tools.Root, "usr"),
		"PYTHONPATH="+filepath.Join(tools.Root, "usr/lib/python3/dist-packages"), python, "-S", "-c", pythonClient), err
}

func findJava(ctx context.Context, classes string) ([]string, error) {
	tools, err := testenv.FindTools(ctx, "hikaricp", harness.Say, "libhikaricp-java", "libmariadb-java", "libslf4j-java")
	if err != nil {
		return nil, err
	}
	path, source := classes, filepath.Join(classes, "Client.java")
	for _, jar := range []string{"HikariCP", "mariadb-java-client", "slf4j-api", "slf4j-nop"} {
		path += ":" + filepath.Join(tools.Root, "usr/share/java", jar+".jar")
	}
	if err := os.WriteFile(source, javaClient, 0o600); err != nil {
		return nil, err
	}
	if out, err := exec.CommandContext(ctx, "javac", "-cp", path, source).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("javac: %w: %s", err, out)
	}
	// The optimizing compiler and the parallel collector would take the cores from the servers.
	return []string{"java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-Xmx64m", "-cp", path, "Client"}, nil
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
		s.Counter, s.Pooled, s.Idle, s.Connections, s.RestMs = i, app.pooled, app.idle, connections, rest.Milliseconds()
		processes := 1
		if app.driver == pdo || app.driver == wpdb {
			processes = connections
		}
		if err := d.addCounter(ctx, i); err != nil {
			stop()
			return nil, err
		}
		for process := range processes {
			own := s
			own.Name = strconv.Itoa(i) + "-" + strconv.Itoa(process)
			calls, caller, err := os.Pipe()
			if err != nil {
				stop()
				return nil, err
			}
			app.calls = append(app.calls, caller)
			context.AfterFunc(ctx, func() { _ = caller.Close() })
			running.Go(func() {
				defer calls.Close()
				if err := p.run(ctx, app, own, calls); ctx.Err() == nil {
					d.abort(fmt.Errorf("%s ended early: %w", app.kind, err))
				}
			})
		}
	}
	return stop, nil
}

func (p programs) run(ctx context.Context, app *application, s settings, calls *os.File) error {
	if app.driver == goSQL {
		return runGo(ctx, app, s, calls)
	}
	return runProgram(ctx, p[app.driver], app, s, calls)
}

// runProgram notes what a client prints until it ends. It ends by itself when nobody reads that any more.
func runProgram(ctx context.Context, command []string, app *application, s settings, calls *os.File) error {
	argument, err := json.Marshal(s)
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, "env", command...)
	cmd.Args, cmd.Stdin, cmd.Stderr = append(cmd.Args, string(argument)), calls, os.Stderr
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
