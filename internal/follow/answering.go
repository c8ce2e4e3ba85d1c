package follow

import (
	"context"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/failoverd/failoverd/internal/follow/answer"
	"github.com/failoverd/failoverd/internal/follow/source"
	"github.com/failoverd/failoverd/internal/publish"
)

// listenTargetName returns the target name under which reports list the local HTTP API (Config.Listen).
func (c *Config) listenTargetName() string { return "listen " + strings.Join(c.Listen, ", ") }

// serveLocalAPI serves the newest config to local programs over HTTP until ctx ends. It records each config in known, under the target name
// "name".
func serveLocalAPI(ctx context.Context, name string, configs *source.Source, listeners []net.Listener, known *appliedConfigs,
	logger hclog.Logger) {
	feed := publish.NewFeed()
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() {
		head, err := configs.Next(ctx, nil)
		for err == nil {
			feed.Set(head)
			known.recordResult(name, head, 0, false, nil, time.Now())
			head, err = configs.Next(ctx, head)
		}
	})
	if err := answer.Serve(ctx, listeners, feed); err != nil {
		logger.Error("programs of this machine get no answers any more: restart this process", "error", err)
	}
}
