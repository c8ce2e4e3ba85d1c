package packaging

import (
	"debug/buildinfo"
	"encoding/json"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/testenv"
)

// output runs a program and returns what it prints.
func output(t *testing.T, env []string, name string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Env = append(os.Environ(), env...)
	var errs strings.Builder
	cmd.Stderr = &errs
	out, err := cmd.Output()
	require.NoError(t, err, "%s %s\n%s%s", name, strings.Join(args, " "), out, &errs)
	return string(out)
}

// build makes the packages of a version for this machine.
func build(t *testing.T, version string) (dir string) {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("packages are built on Linux")
	}
	dir = t.TempDir()
	output(t, nil, "./build", version, dir, runtime.GOARCH)
	return dir
}

// one is the only file of a kind.
func one(t *testing.T, pattern string) string {
	t.Helper()
	found, err := filepath.Glob(pattern)
	require.NoError(t, err)
	require.Len(t, found, 1, pattern)
	return found[0]
}

func TestReleasePackagesBuildWithTheExpectedContents(t *testing.T) {
	if testing.Short() {
		t.Skip("builds the packages")
	}
	dir := build(t, "1.2.3-rc1")
	assert.Equal(t, 5, strings.Count(output(t, nil, "sh", "-c", "cd '"+dir+"' && sha256sum -c SHA256SUMS"), ": OK\n"))
	t.Run("deb", func(t *testing.T) {
		if _, err := exec.LookPath("dpkg-deb"); err != nil {
			t.Skip(err)
		}
		deb := one(t, dir+"/*.deb")
		assert.Equal(t, "1.2.3~rc1\n", output(t, nil, "dpkg-deb", "-f", deb, "Version"), "a candidate is older than the release")
		root, control := t.TempDir(), t.TempDir()
		output(t, nil, "dpkg-deb", "-x", deb, root)
		output(t, nil, "dpkg-deb", "-e", deb, control)
		var files []string
		require.NoError(t, filepath.WalkDir(root, func(path string, _ os.DirEntry, err error) error {
			files = append(files, strings.TrimPrefix(path, root))
			return err
		}))
		holds(t, files, "/usr/share/zsh/vendor-completions/_failoverd", "/usr/libexec/failoverd/before-dpkg")
		conffiles, err := os.ReadFile(filepath.Join(control, "conffiles"))
		require.NoError(t, err)
		assert.Equal(t, "/etc/dpkg/dpkg.cfg.d/failoverd\n/etc/failoverd/README\n/etc/needrestart/conf.d/failoverd.conf\n",
			string(conffiles), "no upgrade asks about what a person wrote")
		for _, script := range []string{"postinst", "prerm", "postrm"} {
			output(t, nil, "sh", "-n", filepath.Join(control, script))
		}
		if perl, err := exec.LookPath("perl"); err == nil { // as needrestart reads it and asks it
			assert.Equal(t, "0", output(t, nil, perl, "-e", `our %nrconf; eval do { local(@ARGV, $/) = $ARGV[0]; <> }; die $@ if $@;
				for my $re (keys %{$nrconf{override_rc}}) { print $nrconf{override_rc}->{$re} if "failoverd-watcher.service" =~ /$re/ }`,
				filepath.Join(root, "etc/needrestart/conf.d/failoverd.conf")))
		}
		assert.Contains(t, output(t, nil, filepath.Join(root, "usr/bin/failoverd"), "version"), "failoverd 1.2.3-rc1")
		billOfMaterials(t, one(t, dir+"/*.cdx.json"), filepath.Join(root, "usr/bin/failoverd"))
	})
	t.Run("rpm", func(t *testing.T) {
		tools, err := testenv.FindTools(t.Context(), "rpm", func(s string) { t.Log(s) }, "rpm")
		if err != nil {
			t.Skip(err)
		}
		rpm, err := tools.Path("rpm")
		require.NoError(t, err)
		env := append(tools.Env, "RPM_CONFIGDIR="+tools.Root+"/usr/lib/rpm")
		query := func(args ...string) string {
			return output(t, env, rpm, append([]string{"--dbpath", t.TempDir(), "-qp", "--nosignature"}, append(args, one(t, dir+"/*.rpm"))...)...)
		}
		holds(t, strings.Fields(query("-l")), "/usr/share/zsh/site-functions/_failoverd")
		assert.Equal(t, "/etc/failoverd/README\n", query("-c"))
		for _, name := range []string{"POSTIN", "PREUN", "POSTUN"} {
			script := filepath.Join(t.TempDir(), name)
			require.NoError(t, os.WriteFile(script, []byte(query("--qf", "%{"+name+"}")), 0o600))
			output(t, nil, "sh", "-n", script)
		}
	})
}

// holds says that a package has the program, what systemd needs, a manual page for each command that the units name,
// and every example; and no configuration that a person or a tool would write.
func holds(t *testing.T, files []string, more ...string) {
	t.Helper()
	want := append(more, "/usr/bin/failoverd", "/usr/lib/sysusers.d/failoverd.conf", "/etc/failoverd/secrets",
		"/usr/share/doc/failoverd/copyright", "/usr/share/doc/failoverd/docs/busy-master.md", "/usr/share/doc/failoverd/GUARANTEES.md",
		"/usr/share/doc/failoverd/CHANGELOG.md", "/usr/share/man/man1/failoverd.1.gz", "/usr/share/bash-completion/completions/failoverd",
		"/usr/share/fish/vendor_completions.d/failoverd.fish")
	for path := range strings.Lines(output(t, nil, "git", "ls-files", "../deploy")) {
		path = strings.TrimSpace(path)
		name := strings.TrimPrefix(path, "../deploy/")
		switch {
		case strings.HasSuffix(name, ".go"), strings.Contains(name, "testdata/"), strings.HasSuffix(name, ".sysusers.conf"):
		case strings.HasSuffix(name, ".timer"):
			want = append(want, "/usr/lib/systemd/system/"+name)
		case strings.HasSuffix(name, ".service"):
			want = append(want, "/usr/lib/systemd/system/"+name)
			unit, err := os.ReadFile(path)
			require.NoError(t, err)
			page := regexp.MustCompile(`(?m)^Documentation=man:(\S+)\(1\)$`).FindSubmatch(unit)
			require.NotNil(t, page, name)
			want = append(want, "/usr/share/man/man1/"+string(page[1])+".1.gz")
		default:
			want = append(want, "/usr/share/doc/failoverd/examples/"+name)
		}
	}
	assert.Subset(t, files, want)
	assert.Greater(t, len(want), 20)
	for _, file := range files {
		assert.NotRegexp(t, `^/etc/failoverd/.*\.yaml$|\.go$`, file)
	}
}

// billOfMaterials holds the list of components against what the program says of itself.
func billOfMaterials(t *testing.T, path, program string) {
	t.Helper()
	var bill struct {
		BomFormat  string
		Metadata   struct{ Timestamp string }
		Components []struct{ Name, Version string }
	}
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(text, &bill))
	assert.Equal(t, "CycloneDX", bill.BomFormat)
	assert.Empty(t, bill.Metadata.Timestamp)
	listed := map[string]string{}
	for _, c := range bill.Components {
		listed[c.Name] = c.Version
	}
	info, err := buildinfo.ReadFile(program)
	require.NoError(t, err)
	built := map[string]string{}
	for _, m := range info.Deps {
		built[m.Path] = m.Version
	}
	delete(listed, "std")
	assert.Equal(t, built, listed)
	assert.NotEmpty(t, slices.Collect(maps.Keys(built)))
}
