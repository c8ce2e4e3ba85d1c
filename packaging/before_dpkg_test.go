package packaging

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// TestDpkgHookChangesOptionsOnlyForThePackagedMysqld runs the hook of dpkg in a directory that stands for the machine.
func TestDpkgHookChangesOptionsOnlyForThePackagedMysqld(t *testing.T) {
	hook, err := os.ReadFile("deb/before-dpkg")
	require.NoError(t, err)
	const closed, later = "super_read_only = ON", `test -e "$FILE" || echo --max_connections=9`
	for name, c := range map[string]struct {
		options, persisted string
		// env replaces what the programs of a stock machine answer.
		env     []string
		written bool
	}{
		"apt upgrades a server of a chain": {options: closed, written: true},
		"dpkg --install":                   {options: closed, env: []string{"DPKG_HOOK_ACTION=install", "STATUS=installed"}, written: true},
		"read-only by SET PERSIST":         {persisted: `{"super_read_only":{"Value":"ON"}}`, written: true},
		"any other server":                 {options: "# super-read-only"},
		"any other package":                {options: closed, env: []string{"STATUS=installed"}},
		"a unit that would read it":        {options: closed, env: []string{"UNIT_USER="}},
		"a unit that would lose options":   {options: closed, env: []string{"AS_USER=" + later}},
		"a unit that removes it first":     {options: closed, env: []string{"AS_USER=" + later, "REMOVES=yes"}, written: true},
		"a later option file wins":         {options: closed, env: []string{"LAST=ON"}},
	} {
		root := t.TempDir()
		file := root + "/etc/mysql/mysql.conf.d/zzzz-failoverd-dpkg.cnf"
		for path, text := range map[string]string{
			"etc/mysql/mysql.conf.d/my.cnf": c.options, "var/lib/mysql/mysqld-auto.cnf": c.persisted, "run/systemd/system/x": "",
			"bin/id": "echo 0", "bin/dpkg-query": "echo $STATUS", "bin/setpriv": `eval "$AS_USER"`,
			"bin/systemctl":         `case $2 in *User) echo $UNIT_USER ;; *) echo ${REMOVES:+$FILE} ;; esac`,
			"bin/my_print_defaults": "echo --super_read_only=$LAST",
			"hook":                  strings.NewReplacer("/etc/", root+"/etc/", "/var/", root+"/var/", "/run/", root+"/run/").Replace(string(hook)),
		} {
			require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(root, path)), 0o755))
			require.NoError(t, os.WriteFile(filepath.Join(root, path), []byte("#!/bin/sh\n"+text), 0o755))
		}
		output(t, append([]string{"PATH=" + root + "/bin:" + os.Getenv("PATH"), "FILE=" + file, "DPKG_HOOK_ACTION=configure",
			"STATUS=unpacked", "UNIT_USER=mysql", "AS_USER=", "LAST=OFF"}, c.env...), root+"/hook")
		info, err := os.Stat(file)
		if assert.Equal(t, c.written, err == nil, name) && c.written {
			assert.EqualValues(t, 0o600, info.Mode().Perm(), name)
		}
	}
}
