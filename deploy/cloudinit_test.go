package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v4"

	"github.com/failoverd/failoverd/internal/follow"
	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/testenv"
)

// TestCloudInitFilesWriteValidConfigs reads what each file for cloud-init writes, as the services will, and its commands as a shell.
func TestCloudInitFilesWriteValidConfigs(t *testing.T) {
	load := map[string]func(path string) error{
		"/etc/failoverd/watcher.yaml":           func(path string) error { _, err := config.Load(path); return err },
		"/etc/failoverd/dump.yaml":              func(path string) error { _, err := config.LoadDump(path); return err },
		"/etc/failoverd/follow.yaml":            func(path string) error { _, err := follow.Load(path); return err },
		"/etc/failoverd/shop-db.json.tmpl":      nil,
		"/etc/failoverd/guard.env":              nil,
		"/etc/failoverd/token":                  nil,
		"/etc/mysql/mysql.conf.d/zz-server.cnf": nil,
	}
	files, err := filepath.Glob("cloud-init/*.yaml")
	require.NoError(t, err)
	require.Len(t, files, 5)
	seen := 0
	for _, file := range files {
		var data struct {
			Files []struct{ Path, Content string } `yaml:"write_files"`
			Run   []string                         `yaml:"runcmd"`
		}
		require.NoError(t, yaml.Unmarshal([]byte(read(t, file)), &data), file)
		for _, written := range data.Files {
			require.Contains(t, load, written.Path)
			seen++
			if check := load[written.Path]; check != nil {
				path := filepath.Join(t.TempDir(), filepath.Base(written.Path))
				require.NoError(t, os.WriteFile(path, []byte(written.Content), 0o600))
				assert.NoError(t, check(path), file)
			}
		}
		assert.Equal(t, "set -eu", data.Run[0], "%s: cloud-init makes one script of the commands, and what fails must end it", file)
		for _, command := range data.Run {
			assert.NotRegexp(t, `^[^(].*&&`, command, "%s: set -e ignores a failure on the left of &&", file)
		}
		out, err := exec.CommandContext(t.Context(), "sh", "-n", "-c", strings.Join(data.Run, "\n")).CombinedOutput()
		assert.NoError(t, err, "%s: %s", file, out)
	}
	assert.Equal(t, len(load), seen)
}

func TestCloudInitFilesMatchTheSchema(t *testing.T) {
	testenv.Long(t)
	if testing.Short() {
		t.Skip("downloads cloud-init")
	}
	tools, err := testenv.FindTools(t.Context(), "cloud-init", func(s string) { t.Log(s) }, "cloud-init")
	if err != nil {
		t.Skip(err)
	}
	python, err := tools.Path("python3")
	require.NoError(t, err)
	files, err := filepath.Glob("cloud-init/*.yaml")
	require.NoError(t, err)
	check := func(file string) (string, error) {
		cmd := exec.CommandContext(t.Context(), python, "-m", "cloudinit.cmd.main", "schema", "--config-file", file)
		cmd.Env = append(tools.Env, "PATH="+os.Getenv("PATH"), "HOME="+t.TempDir(), "LC_ALL=C.UTF-8", "PYTHONDONTWRITEBYTECODE=1",
			"PYTHONHOME="+tools.Root+"/usr", "PYTHONPATH="+tools.Root+"/usr/lib/python3/dist-packages")
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	for _, file := range files {
		out, err := check(file)
		assert.NoError(t, err, "%s: %s", file, out)
	}
	wrong := filepath.Join(t.TempDir(), "wrong.yaml")
	require.NoError(t, os.WriteFile(wrong, []byte("#cloud-config\nwrite_files: [{content: nowhere}]\n"), 0o600))
	_, err = check(wrong)
	assert.Error(t, err, "the schema is read")
}
