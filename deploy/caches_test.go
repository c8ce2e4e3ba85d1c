package deploy

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/testenv/freeport"
)

// The page says where it would connect, and whether OPcache has the file.
const phpPage = `<?php
$db = require __DIR__ . '/db.php';
echo $db['writer']['host'], opcache_is_script_cached(__DIR__ . '/db.php') ? ' cached' : '';
`

// servePHP starts PHP's own web server with OPcache for a directory, and returns a function that asks for its page.
func servePHP(t *testing.T, dir string, settings ...string) (get func() string) {
	t.Helper()
	address := freeport.Address(t)
	cmd := program(t, "php", "php-cli")
	opcache := "opcache"
	if root, unpacked := unpackedRoot(cmd.Path); unpacked {
		if found, _ := filepath.Glob(filepath.Join(root, "usr/lib/php/*/opcache.so")); len(found) > 0 {
			opcache = found[0]
		}
	}
	cmd.Args = append(append(cmd.Args, settings...), "-n", "-d", "zend_extension="+opcache, "-S", address, "-t", dir)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the test's context has ended it
	get = func() string {
		response, err := (&http.Client{Timeout: 10 * time.Second}).Get("http://" + address)
		if err != nil {
			return ""
		}
		defer response.Body.Close()
		page, _ := io.ReadAll(response.Body) // what came of it is compared
		return string(page)
	}
	require.Eventually(t, func() bool { return get() != "" }, 30*time.Second, 20*time.Millisecond, "PHP answers")
	return get
}

func TestPHPSeesTheNewMasterOnItsNextRequest(t *testing.T) {
	for name, settings := range map[string][]string{
		"with OPcache's defaults": nil,
		"without a look at times": {"-d", "opcache.validate_timestamps=0"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			path := filepath.Join(dir, "db.php")
			require.NoError(t, os.WriteFile(filepath.Join(dir, "index.php"), []byte(phpPage), 0o600))
			renderTo(t, path, "shop.php.tmpl", "db1.example.net")
			require.NoError(t, os.Chtimes(path, time.Time{}, time.Now().Add(-time.Hour))) // OPcache takes no file that has just changed
			get := servePHP(t, dir, settings...)
			require.Equal(t, "db1.example.net cached", get())
			for _, writer := range []string{"db2.example.net", "fd00::3"} {
				renderTo(t, path, "shop.php.tmpl", writer, "10.0.0.4", "10.0.0.5")
				assert.Regexp(t, "^"+writer+"( cached)?$", get())
			}
		})
	}
}

// Python takes a module's cached bytecode while the source has the same size, and the same time in whole seconds.
func TestPythonReloadsAConfigChangedTwiceInOneSecond(t *testing.T) {
	python, err := exec.LookPath("python3")
	if err != nil {
		t.Skip("needs Python")
	}
	dir := t.TempDir()
	for i := range 4 {
		writer := fmt.Sprintf("db%d.example.net", i)
		renderTo(t, filepath.Join(dir, "databases.py"), "shop.django.py.tmpl", writer)
		got := parse(t, exec.CommandContext(t.Context(), python), "-I", "-c",
			"import json, sys; sys.path.append(sys.argv[1]); import databases; print(json.dumps(databases.DATABASES['default']))", dir)
		assert.Equal(t, writer, got["HOST"])
	}
}
