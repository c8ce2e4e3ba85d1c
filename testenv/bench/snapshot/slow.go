package snapshot

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

//go:embed slow/reads.c
var slowReadsSource string

// A distant store answers each request after storeLatency, and each of its connections carries storeBytesPerSecond.
const storeLatency, storeBytesPerSecond = 30 * time.Millisecond, 80e6

// distant delays the answers of a store.
func distant(answer *http.Response) {
	bytes := max(answer.Request.ContentLength, 0)
	if answer.Request.Method == http.MethodGet {
		bytes += max(answer.ContentLength, 0)
	}
	<-time.After(storeLatency + time.Duration(float64(bytes)/storeBytesPerSecond*float64(time.Second)))
}

// slowMysqld installs in dir a mysqld that reads from a slow disk, and has a buffer pool of so many bytes whatever it is told.
func slowMysqld(ctx context.Context, dir, mysqld string, latency time.Duration, pool int64) (path string, err error) {
	library, base := filepath.Join(dir, "reads.so"), filepath.Dir(filepath.Dir(mysqld))
	if err := errors.Join(os.MkdirAll(filepath.Join(dir, "bin"), 0o755), os.Symlink(filepath.Join(base, "lib"), filepath.Join(dir, "lib")),
		os.Symlink(filepath.Join(base, "share"), filepath.Join(dir, "share"))); err != nil {
		return "", err
	}
	cc := exec.CommandContext(ctx, "cc", "-shared", "-fPIC", "-O2", fmt.Sprint("-DMICROSECONDS=", latency.Microseconds()), "-o", library,
		"-x", "c", "-")
	cc.Stdin = strings.NewReader(slowReadsSource)
	if out, err := cc.CombinedOutput(); err != nil {
		return "", fmt.Errorf("slow reads need a C compiler (apt-get install gcc libc6-dev): %w: %s", err, out)
	}
	path = filepath.Join(dir, "bin", "mysqld")
	return path, os.WriteFile(path, fmt.Appendf(nil, "#!/bin/sh\nLD_PRELOAD=%q exec %q \"$@\" --innodb-use-native-aio=0 "+
		"--innodb-buffer-pool-instances=1 --innodb-buffer-pool-chunk-size=8M --innodb-buffer-pool-size=%d\n", library, mysqld, pool), 0o755)
}
