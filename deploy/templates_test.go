package deploy

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/follow"
	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/internal/test/objecttest"
	"github.com/failoverd/failoverd/testenv"
)

// render makes a file of one of the templates, as the follower does.
func render(t *testing.T, template, writer string, readers ...string) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "out")
	renderTo(t, path, template, writer, readers...)
	return path
}

func renderTo(t *testing.T, path, template, writer string, readers ...string) {
	t.Helper()
	key, err := publish.GenerateKey()
	require.NoError(t, err)
	shop := publish.Product{Epoch: 7, State: "healthy", Writer: &publish.Server{Host: writer, Port: 3306}}
	for _, host := range readers {
		shop.Readers = append(shop.Readers, publish.Server{Host: host, Port: 3307})
	}
	head, err := publish.Render(nil, publish.Input{Products: map[string]publish.Product{"shop": shop}}, key, time.Now())
	require.NoError(t, err)
	store := objecttest.NewMemory()
	_, err = store.Put(t.Context(), publish.HeadKey, head.Bytes, object.Always)
	require.NoError(t, err)
	require.NoError(t, follow.RunOnce(t.Context(), follow.Config{
		Store: store, Trust: publish.Trust{key.Public()}, CacheDir: t.TempDir(),
		Targets: []follow.Target{{Template: "templates/" + template, Path: path}},
	}, hclog.NewNullLogger()))
}

// program is one of the machine's, or one that is unpacked for the tests. Its name may have a version at its end.
func program(t *testing.T, name, pkg string) *exec.Cmd {
	t.Helper()
	if path, err := exec.LookPath(name); err == nil {
		return exec.CommandContext(t.Context(), path)
	}
	if testing.Short() {
		t.Skip("needs " + name)
	}
	tools, err := testenv.FindTools(t.Context(), pkg, func(s string) { t.Log(s) }, pkg)
	if err != nil {
		t.Skip("no ", name, " for this machine: ", err)
	}
	found, err := filepath.Glob(filepath.Join(tools.Root, "usr/*bin", name+"*"))
	require.NoError(t, err)
	require.NotEmpty(t, found)
	cmd := exec.CommandContext(t.Context(), found[0])
	cmd.Env = append(os.Environ(), tools.Env...)
	return cmd
}

// parse runs a program that prints what is in the file as JSON.
func parse(t *testing.T, cmd *exec.Cmd, args ...string) (content map[string]any) {
	t.Helper()
	cmd.Args = append(cmd.Args, args...)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.NoError(t, json.Unmarshal(out, &content), "%s", out)
	return content
}

type m = map[string]any

func TestPHPTemplateRendersWriterAndReaders(t *testing.T) {
	for _, c := range []struct {
		readers []string
		want    []any
	}{
		{[]string{"fd00::2", "db-3.example.net"}, []any{m{"host": "fd00::2", "port": 3307.0}, m{"host": "db-3.example.net", "port": 3307.0}}},
		{nil, []any{}},
	} {
		path := render(t, "shop.php.tmpl", "db_1.example.net", c.readers...)
		got := parse(t, program(t, "php", "php-cli"), "-n", "-r", "echo json_encode(require $argv[1]);", path)
		assert.Equal(t, m{"epoch": 7.0, "writer": m{"host": "db_1.example.net", "port": 3306.0}, "readers": c.want}, got)
	}
}

func TestRailsTemplateRendersWriterAndReader(t *testing.T) {
	for _, c := range []struct {
		readers []string
		host    string
		port    float64
	}{
		{[]string{"fd00::2", "fd00::3"}, "fd00::2", 3307}, {nil, "1.2.3.4", 3306},
	} {
		path := render(t, "shop.database.yml.tmpl", "1.2.3.4", c.readers...)
		cmd := program(t, "ruby", "ruby")
		if root, unpacked := unpackedRoot(cmd.Path); unpacked {
			var libraries string
			for _, pattern := range []string{"usr/lib/ruby/[0-9]*", "usr/lib/*/ruby/[0-9]*", "usr/lib/ruby/vendor_ruby"} {
				found, _ := filepath.Glob(filepath.Join(root, pattern))
				for _, dir := range found {
					libraries += dir + ":"
				}
			}
			cmd.Env = append(cmd.Env, "RUBYLIB="+libraries)
		}
		cmd.Env = append(cmd.Environ(), "SHOP_DB_USER=app", "SHOP_DB_PASSWORD=secret")
		got := parse(t, cmd, "--disable=gems", "-ryaml", "-rjson", "-rerb", "-e",
			"puts YAML.load(ERB.new(File.read(ARGV[0])).result, aliases: true).to_json", path)
		production := got["production"].(m)
		assert.Equal(t, m{"adapter": "mysql2", "encoding": "utf8mb4", "database": "shop", "username": "app", "password": "secret",
			"host": "1.2.3.4", "port": 3306.0}, production["primary"])
		replica := production["primary_replica"].(m)
		assert.Equal(t, []any{c.host, c.port, true}, []any{replica["host"], replica["port"], replica["replica"]})
	}
}

// unpackedRoot is the directory in which a program was unpacked.
func unpackedRoot(path string) (root string, unpacked bool) {
	cache, err := testenv.CacheDir()
	if err != nil {
		return "", false
	}
	rel, err := filepath.Rel(cache, path)
	if err != nil || !filepath.IsLocal(rel) {
		return "", false
	}
	return filepath.Dir(filepath.Dir(filepath.Dir(path))), true
}

func TestDjangoTemplateRendersWriterAndReaders(t *testing.T) {
	python, err := exec.LookPath("python3")
	if err != nil {
		t.Skip("needs Python")
	}
	for _, readers := range [][]string{{"fd00::2", "db-3.example.net"}, nil} {
		path := render(t, "shop.django.py.tmpl", "db_1.example.net", readers...)
		got := parse(t, exec.CommandContext(t.Context(), python), "-c",
			"import json, runpy, sys; print(json.dumps(runpy.run_path(sys.argv[1])['DATABASES']))", path)
		require.Len(t, got, 1+len(readers))
		assert.Equal(t, "db_1.example.net", got["default"].(m)["HOST"])
		for i, host := range readers {
			reader := got[fmt.Sprint("reader", i)].(m)
			assert.Equal(t, []any{host, 3307.0}, []any{reader["HOST"], reader["PORT"]})
		}
	}
}

func TestEnvTemplateRendersWriterAndReaders(t *testing.T) {
	assert.Equal(t, "SHOP_DB_HOST=db_1.example.net\nSHOP_DB_PORT=3306\nSHOP_DB_READERS=[fd00::2]:3307,10.0.0.3:3307\n",
		read(t, render(t, "shop.env.tmpl", "db_1.example.net", "fd00::2", "10.0.0.3")))
	path := render(t, "shop.env.tmpl", "fd00::1")
	out, err := exec.CommandContext(t.Context(), "/bin/sh", "-c", `. "$0"; echo "$SHOP_DB_HOST $SHOP_DB_PORT <$SHOP_DB_READERS>"`, path).
		CombinedOutput()
	require.NoError(t, err)
	assert.Equal(t, "fd00::1 3306 <>\n", string(out))
}

// TestHAProxyTemplateRendersServerAddresses has addresses alone: a name would be looked up.
func TestHAProxyTemplateRendersServerAddresses(t *testing.T) {
	main := filepath.Join(t.TempDir(), "haproxy.cfg")
	require.NoError(t, os.WriteFile(main, []byte(`
global
    hard-stop-after 5s
frontend shop
    mode tcp
    timeout client 1h
    bind 127.0.0.1:3306
    default_backend shop_writer
`), 0o600))
	for _, readers := range [][]string{{"fd00::2", "10.0.0.3"}, nil} {
		cmd := program(t, "haproxy", "haproxy")
		// a warning is an error
		cmd.Args = append(cmd.Args, "-c", "-dW", "-f", main, "-f", render(t, "shop.haproxy.cfg.tmpl", "10.0.0.1", readers...))
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
}

func TestMySQLRouterTemplateRendersRoutes(t *testing.T) {
	with := read(t, render(t, "shop.mysqlrouter.conf.tmpl", "db_1.example.net", "fd00::2", "10.0.0.3"))
	assert.Contains(t, with, "\nrouting_strategy = first-available\ndestinations = db_1.example.net:3306\n")
	assert.Contains(t, with, "\nrouting_strategy = round-robin\ndestinations = [fd00::2]:3307,10.0.0.3:3307\n")
	without := read(t, render(t, "shop.mysqlrouter.conf.tmpl", "10.0.0.1"))
	assert.Contains(t, without, "[routing:shop_readers]\nbind_address = 127.0.0.1\nbind_port = 6447\nprotocol = classic\n"+
		"routing_strategy = first-available\ndestinations = 10.0.0.1:3306\n")
}
