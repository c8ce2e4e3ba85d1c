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

//go:embed root.sh
var recipe string

// Root returns the directory with the hosts' file systems. The first call builds it, which takes minutes and fetches 200 MB;
// so does the first one after a change of root.sh.
func Root(ctx context.Context, progress func(string)) (string, error) {
	name := fmt.Sprintf("hosts-%.4x", sha256.Sum256([]byte(recipe)))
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
		cmd := exec.CommandContext(ctx, "setpriv", "--pdeathsig", "KILL", "unshare", "--mount", "--pid", "--fork", "--kill-child",
			"--mount-proc", "bash", "-c", recipe, "root.sh", dir, mirror, debootstrap)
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
