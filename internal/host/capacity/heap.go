package capacity

import (
	"context"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
)

// LimitHeap keeps adjusting Go's soft memory limit until ctx is done, and never sets it below least bytes. Without a limit, the heap grows
// to twice its live size. The operator's GOGC or GOMEMLIMIT wins.
func LimitHeap(ctx context.Context, least uint64) {
	if os.Getenv("GOGC") != "" || os.Getenv("GOMEMLIMIT") != "" {
		return
	}
	used := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/stacks:bytes"}}
	for limit := int64(0); ; {
		metrics.Read(used)
		if wanted := memoryLimit(used[0].Value.Uint64()+used[1].Value.Uint64(), least); wanted != limit {
			limit = wanted
			debug.SetMemoryLimit(limit)
		}
		if !retry.Sleep(ctx, 200*time.Millisecond) {
			return
		}
	}
}

// memoryLimit returns inUse plus a third, which prevents constant garbage collection.
func memoryLimit(inUse, least uint64) int64 {
	const step = 8 << 20
	return int64(max(least, (inUse*4/3+step-1)/step*step))
}
