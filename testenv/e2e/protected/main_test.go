package protected

import (
	"flag"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/failoverd/failoverd/testenv/e2e"
)

var (
	binary  = flag.String("binary", "", "the failoverd program to test; it is built when empty")
	timeout = flag.Duration("wait", 2*time.Minute, "the timeout of each wait")
	logs    = flag.String("logs", "", "a directory that gets the history and the watchers' logs of each test")
)

func TestMain(m *testing.M) {
	code := m.Run()
	if err := discardShared(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

func program(t *testing.T) string {
	if *binary == "" {
		return e2e.Program(t)
	}
	return *binary
}
