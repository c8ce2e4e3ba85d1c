package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v4"

	"github.com/failoverd/failoverd/internal/follow"
	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/testenv"
)

// interpreted runs a program of a package that is written in Python or Ruby, with the interpreter and libraries that
// came with it.
func interpreted(t *testing.T, tools testenv.Tools, interpreter string, args ...string) string {
	t.Helper()
	path, err := tools.Path(interpreter)
	require.NoError(t, err)
	libraries := func(patterns ...string) string {
		var found []string
		for _, pattern := range patterns {
			dirs, _ := filepath.Glob(filepath.Join(tools.Root, pattern))
			found = append(found, dirs...)
		}
		return strings.Join(found, ":")
	}
	cmd := exec.CommandContext(t.Context(), path, args...)
	cmd.Env = append(tools.Env, "PATH="+os.Getenv("PATH"), "HOME="+t.TempDir(), "LC_ALL=C.UTF-8", "PYTHONDONTWRITEBYTECODE=1",
		"PYTHONHOME="+filepath.Join(tools.Root, "usr"), "PYTHONPATH="+libraries("usr/lib/python3/dist-packages"),
		"RUBYLIB="+libraries("usr/lib/ruby/vendor_ruby", "usr/lib/ruby/[0-9]*", "usr/lib/*/ruby/[0-9]*", "usr/lib/*/ruby/vendor_ruby/[0-9]*",
			"usr/share/rubygems-integration/all/gems/*/lib", "usr/share/rubygems-integration/all/gems/*/lib/concurrent-ruby"))
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	return string(out)
}

func findTools(t *testing.T, name string, packages ...string) testenv.Tools {
	t.Helper()
	if testing.Short() {
		t.Skip("fetches " + name)
	}
	tools, err := testenv.FindTools(t.Context(), name, func(text string) { t.Log(text) }, packages...)
	if err != nil {
		t.Skipf("%s cannot be had here: %v", name, err)
	}
	return tools
}

func TestAnsibleAcceptsTheRole(t *testing.T) {
	testenv.Long(t)
	tools := findTools(t, "ansible", "ansible-core")
	program, err := tools.Path("ansible-playbook")
	require.NoError(t, err)
	t.Chdir("ansible")
	for playbook, inventory := range map[string]string{"site.yml": "hosts.yml", "enroll.yml": "enroll-hosts.yml"} {
		out := interpreted(t, tools, "python3", program, "--syntax-check", "--inventory", inventory, playbook)
		assert.Contains(t, out, "playbook: "+playbook)
		assert.NotContains(t, out, "WARNING")
	}
}

func TestPuppetAcceptsTheModule(t *testing.T) {
	testenv.Long(t)
	tools := findTools(t, "puppet", "puppet-agent")
	program, err := tools.Path("puppet")
	require.NoError(t, err)
	interpreted(t, tools, "ruby", program, "parser", "validate", "puppet/failoverd/manifests", "puppet/failoverd/examples")
}

// TestAnsibleRoleRendersValidConfigs reads what the example of an inventory makes of the variables.
func TestAnsibleRoleRendersValidConfigs(t *testing.T) {
	var hosts map[string]struct{ Vars map[string]any }
	require.NoError(t, yaml.Unmarshal([]byte(read(t, "ansible/hosts.yml")), &hosts))
	dir := t.TempDir()
	for group, load := range map[string]func(string) error{
		"watchers failoverd_watcher": func(path string) error { _, err := config.Load(path); return err },
		"dumps failoverd_dump":       func(path string) error { _, err := config.LoadDump(path); return err },
		"webs failoverd_follow":      func(path string) error { _, err := follow.Load(path); return err },
	} {
		group, name, _ := strings.Cut(group, " ")
		text, err := yaml.Marshal(hosts[group].Vars[name])
		require.NoError(t, err)
		path := filepath.Join(dir, name+".yaml")
		require.NoError(t, os.WriteFile(path,
			[]byte(strings.NewReplacer("{{ inventory_hostname }}", "w1", "{{ ansible_host }}", "10.0.0.11").Replace(string(text))), 0o600))
		assert.NoError(t, load(path), "%s", text)
	}
}

// TestSystemdDropInCreatesAccountsOnlyOnce runs what the drop-in has systemd run.
func TestSystemdDropInCreatesAccountsOnlyOnce(t *testing.T) {
	script := settingOfUnit.FindStringSubmatch(read(t, "mysqld-accounts.conf"))
	require.Len(t, script, 4)
	assert.NotContains(t, script[3], "$", "systemd would replace it")
	dir := t.TempDir()
	accounts, got := filepath.Join(dir, "accounts.sql"), filepath.Join(dir, "got")
	start := func(mysql string) {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "/bin/sh", "-c", strings.ReplaceAll(script[3], "/etc/failoverd/accounts.sql", accounts))
		cmd.Env = []string{"PATH=" + newDropIn(t, "mysqld-accounts.conf", mysql).root + "/bin:" + os.Getenv("PATH")}
		out, err := cmd.CombinedOutput()
		t.Logf("%v %s", err, out)
	}
	size := func() int64 {
		t.Helper()
		info, err := os.Stat(accounts)
		require.NoError(t, err)
		return info.Size()
	}
	start("echo run >>" + got)
	assert.NoFileExists(t, got, "a server that gets none")
	require.NoError(t, os.WriteFile(accounts, []byte("CREATE USER"), 0o600))
	start("exit 1")
	assert.NotZero(t, size(), "the next start tries again")
	start("cat >>" + got)
	assert.Zero(t, size(), "no password stays")
	start("cat >>" + got)
	text, err := os.ReadFile(got)
	require.NoError(t, err)
	assert.Equal(t, "CREATE USER", string(text))
}

// TestAnsibleRoleContainsTheFilesItCopies: Ansible's own syntax check does not look for them.
func TestAnsibleRoleContainsTheFilesItCopies(t *testing.T) {
	tasks := read(t, "ansible/roles/failoverd/tasks/database.yml")
	copied := regexp.MustCompile(`(?:file|src): ([a-z-]+\.conf)`).FindAllStringSubmatch(tasks, -1)
	require.Len(t, copied, 3)
	for _, m := range copied {
		assert.FileExists(t, "ansible/roles/failoverd/files/"+m[1])
	}
}
