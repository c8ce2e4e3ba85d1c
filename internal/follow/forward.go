package follow

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/failoverd/failoverd/internal/follow/proxy"
	"github.com/failoverd/failoverd/internal/follow/source"
	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/publish"
)

// runProxy runs one proxy until ctx ends: it applies each config at once and records the result in known, for the status reports. It
// retries a port that cannot be opened, with backoff.
func runProxy(ctx context.Context, configs *source.Source, cfg proxy.Config, p *proxy.Proxy, known *appliedConfigs, logger hclog.Logger) {
	backoff := retryMin
	var head *publish.Head
	for ctx.Err() == nil {
		start := time.Now()
		changed, err := false, p.Listen(ctx)
		if head != nil {
			var followErr error
			changed, followErr = p.Follow(head.Document)
			err = errors.Join(err, followErr)
			known.recordResult(cfg.Name(), head, time.Since(start), changed, err, time.Now())
		}
		pause := time.Duration(0)
		if err != nil {
			logger.Error("proxy does not work", "proxy", cfg.Name(), "retry", backoff, "error", err)
			pause, backoff = backoff, retry.Backoff{First: retryMin, Max: retryMax}.Next(backoff)
		} else {
			backoff = retryMin
		}
		if head, err = nextWithin(ctx, configs, head, pause); err != nil {
			return
		}
	}
}

// previewProxies prints the servers that each proxy port would connect to, for a dry run.
func previewProxies(cfg Config, d *publish.Document, out io.Writer) error {
	var failed []error
	for _, c := range cfg.Proxies {
		lines, err := proxy.Preview(c, d)
		failed = append(failed, err)
		for _, line := range lines {
			if _, err := fmt.Fprintln(out, line); err != nil {
				return err
			}
		}
	}
	return errors.Join(failed...)
}

// checkProxies validates the proxies, and rejects a port that is used twice.
func (c *Config) checkProxies() *validationError {
	ports := map[string]bool{}
	for i, p := range c.Proxies {
		if key, why := p.Check(); why != "" {
			return &validationError{fmt.Sprintf("$.proxies[%d].%s", i, key), why}
		}
		for _, port := range p.Ports() {
			if ports[port] {
				return &validationError{fmt.Sprintf("$.proxies[%d]", i), port + " is another proxy's too"}
			}
			ports[port] = true
		}
	}
	return nil
}
