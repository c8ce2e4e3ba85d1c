// Package slowclock builds programs whose clock runs slower. What needs ten cores then runs on one, and the processor time that a program
// takes in a second of its own is what it would need. It must not change the installed Go.
//
// It changes a copy of Go's runtime, for Linux on amd64, and fails where a release has other code there.
package slowclock

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// edit replaces one text of a file of Go's runtime, which it has exactly once.
type edit struct{ file, old, new string }

// base is when the clock was right, in seconds since 1970. It is always the same, so that Go need not build everything anew.
const base = 1_767_225_600

// edits are what a clock needs that runs slower times slower. The waits of the kernel are as long as the program means them
// to be.
func edits(slower int) []edit {
	times := fmt.Sprint(slower)
	return []edit{
		{"time_nofake.go", "return nanotime1()", "return nanotime1() / " + times},
		{"time_linux_amd64.s", "TEXT time·now<ABIInternal>", "TEXT runtime·fastNow<ABIInternal>"},
		{"timeasm.go", "func time_now() (sec int64, nsec int32, mono int64)", fmt.Sprintf(`func time_now() (sec int64, nsec int32, mono int64) {
	sec, nsec, mono = fastNow()
	since := (1e9*(sec-%[2]d) + int64(nsec)) / %[1]d
	return %[2]d + since/1e9, int32(since %% 1e9), mono / %[1]d
}

func fastNow() (sec int64, nsec int32, mono int64)`, slower, base)},
		{"netpoll_epoll.go", "\tvar waitms int32\n", "\tif delay > 0 && delay < 1e13 {\n\t\tdelay *= " + times + "\n\t}\n\tvar waitms int32\n"},
		{"os_linux.go", "\tts.setNsec(ns)\n\tfutex(", "\tts.setNsec(min(ns, 1e13) * " + times + ")\n\tfutex("},
		// The runtime's own watch, which else would cost so many times as much in a second of this clock.
		{"proc.go", "\t\tusleep(delay)\n", "\t\tusleep(delay * " + times + ")\n"},
	}
}

// Build builds commands of this module into dir, with a clock that runs slower times slower.
func Build(ctx context.Context, dir string, slower int, commands ...string) error {
	if err := write(dir, edits(slower)); err != nil {
		return fmt.Errorf("a slower clock: %w", err)
	}
	build := exec.CommandContext(ctx, "go", append([]string{"build", "-overlay", filepath.Join(dir, "overlay.json"), "-o", dir},
		commands...)...)
	build.Env, build.Stderr = append(os.Environ(), "CGO_ENABLED=0"), os.Stderr
	return build.Run()
}

func write(dir string, edits []edit) error {
	root, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		return fmt.Errorf("go env GOROOT: %w", err)
	}
	var overlay struct{ Replace map[string]string }
	overlay.Replace = map[string]string{}
	for _, e := range edits {
		path := filepath.Join(strings.TrimSpace(string(root)), "src", "runtime", e.file)
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		if n := strings.Count(string(text), e.old); n != 1 {
			return fmt.Errorf("%s has %q %d times, not once: this Go release needs other edits", path, e.old, n)
		}
		changed := filepath.Join(dir, e.file+".txt")
		if err := os.WriteFile(changed, []byte(strings.Replace(string(text), e.old, e.new, 1)), 0o644); err != nil {
			return err
		}
		if overlay.Replace[path], err = filepath.Abs(changed); err != nil {
			return err
		}
	}
	file, err := json.MarshalIndent(overlay, "", " ")
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "overlay.json"), file, 0o644)
}
