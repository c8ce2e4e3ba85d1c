package hosts

import (
	"context"
	"crypto/sha256"
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"github.com/failoverd/failoverd/testenv"
)

var (
	//go:embed root.sh
	recipe string
	//go:embed platform.sh
	platformRecipe string
)

// Root returns the directory with the file systems of a platform's hosts. The first call builds it, which takes minutes and fetches
// 200 MB; so does the first one after a change of the scripts.
func Root(ctx context.Context, p Platform, progress func(string)) (string, error) {
	debian, err := debianRoot(ctx, p.suite(), progress)
	if err != nil {
		return "", err
	}
	name := fmt.Sprintf("hosts-%s-%.4x", p.Name, sha256.Sum256(fmt.Append(nil, debian, platformRecipe, p.layout())))
	return testenv.Cached(ctx, name, func() { progress("waiting for another process that installs MySQL") }, func(dir string) (err error) {
		var mysql testenv.Install
		if p.Series != "" {
			if mysql, err = testenv.CondaSeries(ctx, p.Series, progress); err != nil {
				return err
			}
		}
		progress("installing MySQL as on " + p.Name)
		cmd := apart(ctx, platformRecipe, "platform.sh", dir, debian+"/base", mysql.BaseDir)
		cmd.Env = append(p.layout(), "PATH="+os.Getenv("PATH"))
		return run("install MySQL as on "+p.Name, cmd)
	})
}

// apart prepares a script with mounts and processes of its own.
func apart(ctx context.Context, scriptAndArgs ...string) *exec.Cmd {
	return exec.CommandContext(ctx, "setpriv", append([]string{"--pdeathsig", "KILL", "unshare", "--mount", "--pid", "--fork", "--kill-child",
		"--mount-proc", "bash", "-c"}, scriptAndArgs...)...)
}

func debianRoot(ctx context.Context, suite string, progress func(string)) (string, error) {
	name := fmt.Sprintf("hosts-%s-%.4x", suite, sha256.Sum256([]byte(recipe)))
	return testenv.Cached(ctx, name, func() { progress("waiting for another process that builds the hosts' root") }, func(dir string) error {
		mirror, _, err := testenv.Mirror(ctx)
		if err != nil {
			return err
		}
		tools, err := testenv.FindTools(ctx, "debootstrap", progress, "debootstrap")
		if err != nil {
			return err
		}
		debootstrap, err := tools.Path("debootstrap")
		if err != nil {
			return err
		}
		progress("building the hosts' root once, which takes minutes")
		cmd := apart(ctx, recipe, "root.sh", dir, mirror, debootstrap, suite)
		cmd.Env = append(os.Environ(), "DEBOOTSTRAP_DIR="+tools.Root+"/usr/share/debootstrap")
		return run("build the hosts' root", cmd)
	})
}

// run runs a command of this machine; the error has the end of what it printed.
func run(what string, cmd *exec.Cmd) error {
	out, err := cmd.CombinedOutput()
	if err == nil {
		return nil
	}
	lines := strings.Split(strings.TrimSpace(string(out)), "\n")
	return fmt.Errorf("%s: %w:\n%s", what, err, strings.Join(lines[max(0, len(lines)-20):], "\n"))
}
