package harness

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"runtime"
	"strings"
	"time"

	"github.com/failoverd/failoverd/testenv"
)

// Machine says where figures are taken, and with which MySQL if mysql is true: without that they are worth little.
func Machine(ctx context.Context, mysql bool) string {
	parts := []string{fmt.Sprintf("%d cores", runtime.NumCPU())}
	for _, fact := range []struct{ file, pattern, format string }{
		{"/proc/cpuinfo", `model name\s*: (.+)`, "%s"},
		{"/proc/meminfo", `MemTotal:\s*(\d+)\d{6} kB`, "%s GB of memory"},
		{"/etc/os-release", `PRETTY_NAME="(.+)"`, "%s"},
		{"/proc/sys/kernel/osrelease", `(.+)`, "Linux %s"},
	} {
		text, err := os.ReadFile(fact.file)
		if m := regexp.MustCompile(fact.pattern).FindStringSubmatch(string(text)); err == nil && m != nil {
			parts = append(parts, fmt.Sprintf(fact.format, m[1]))
		}
	}
	if mysql {
		if server, err := testenv.FindServer(ctx, Say); err == nil { // the benchmark reports an error
			parts = append(parts, "MySQL "+server.Version)
		}
	}
	parts = append(parts, runtime.Version())
	if took, err := syncTakes(os.TempDir()); err == nil {
		parts = append(parts, fmt.Sprintf("a disk that syncs 4 KB in %.1f ms (median)", float64(took.Microseconds())/1000))
	}
	return strings.Join(parts, ", ") + "; load average " + LoadAverage()
}

// LoadAverage says what else goes on: of one, five and fifteen minutes.
func LoadAverage() string {
	text, err := os.ReadFile("/proc/loadavg")
	if fields := strings.Fields(string(text)); err == nil && len(fields) >= 3 {
		return strings.Join(fields[:3], " ")
	}
	return "unknown"
}

// syncTakes is the median time of appending 4 KB to a file and syncing it: each commit waits for several of these.
func syncTakes(dir string) (time.Duration, error) {
	file, err := os.CreateTemp(dir, "sync-")
	if err != nil {
		return 0, err
	}
	defer os.Remove(file.Name())
	defer file.Close()
	var all []time.Duration
	for range 100 {
		start := time.Now()
		if _, err := file.Write(make([]byte, 4096)); err != nil {
			return 0, err
		}
		if err := file.Sync(); err != nil {
			return 0, err
		}
		all = append(all, time.Since(start))
	}
	return Percentile(all, 50), nil
}
