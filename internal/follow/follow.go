// Package follow runs on a web server. It watches the published config, verifies it, renders the server's own config files from it, checks
// them, replaces the old ones and reloads the server. When the reload fails, it restores the old file. Programs that take their
// configuration while they run are told directly (see Sink). The package must not use a config that it has not verified.
//
// It listens to the object stores and to every watcher at the same time. It takes the newest document that has a trusted
// signature and does not reduce a product's epoch. So a frozen or isolated watcher or an unreachable store delays
// nothing. When all sources are gone, the last good copy stays in force, also after a restart.
package follow

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/failoverd/failoverd/internal/follow/answer"
	"github.com/failoverd/failoverd/internal/follow/proxy"
	"github.com/failoverd/failoverd/internal/follow/source"
	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/publish"
)

const (
	retryMin = time.Second
	retryMax = time.Minute
)

// Run keeps all targets and proxies up to date until ctx ends. It starts from the cached config, and retries a failed target with backoff.
// It fails only for an invalid configuration.
//
// At shutdown, everything keeps running while the proxies wait for open transactions. Supervised commands stop next, because they may need
// the proxies to the end. A reload in progress is completed.
func Run(ctx context.Context, cfg Config, logger hclog.Logger) error {
	if cfg.Noop {
		return RunOnce(ctx, cfg, logger)
	}
	configs, err := NewSource(cfg, logger)
	if err != nil {
		return err
	}
	listeners, err := answer.Listen(cfg.Listen)
	if err != nil {
		return err
	}
	st := openState(cfg.CacheDir, logger)
	st.unsaved = make(chan struct{}, 1)
	known := newAppliedConfigs(cfg.targetNames())
	keeping, stop := context.WithCancel(context.WithoutCancel(ctx))
	serving, stopServing := context.WithCancel(context.WithoutCancel(ctx))
	supervising, stopCommands := context.WithCancel(context.WithoutCancel(ctx))
	var wg, served, kept sync.WaitGroup
	kept.Go(func() { st.saveLoop(keeping) })
	if len(listeners) > 0 {
		served.Go(func() { serveLocalAPI(serving, cfg.listenTargetName(), configs, listeners, known, logger) })
	}
	served.Go(func() { configs.Run(serving) })
	holders, proxies := map[string]Holder{}, newProxySet(cfg, logger)
	if cfg.hasWatchers() {
		served.Go(func() { newReporter(cfg, configs, known, proxies, logger).run(serving) })
	}
	for _, t := range cfg.Targets {
		if _, sink := t.sink(); sink != nil {
			if holder, can := sink.(Holder); can {
				holders[t.name()] = holder
			}
		}
		one, logger := &target{Target: t, cfg: &cfg, state: st, running: known, delay: debounceDelay(cfg, t)}, logger.With("target", t.name())
		if one.service = one.newService(logger); one.service != nil {
			wg.Go(func() { one.service.Run(supervising) })
			wg.Go(func() { followTarget(supervising, configs, one, logger) })
		} else {
			served.Go(func() { followTarget(serving, configs, one, logger) })
		}
	}
	for i, c := range cfg.Proxies {
		holders[c.Name()] = proxies.all[i]
		served.Go(func() { runProxy(serving, configs, c, proxies.all[i], known, logger) })
	}
	if len(holders) > 0 && cfg.hasWatchers() {
		h := &holdSet{holders: holders, applied: known, logger: logger, latest: map[string]*hold{}}
		served.Go(func() { listenForSwitchovers(serving, cfg, configs, h) })
	}
	if cfg.OnChange != nil {
		wg.Go(func() {
			head, err := configs.Next(ctx, nil)
			for err == nil {
				cfg.OnChange(head.Document)
				head, err = configs.Next(ctx, head)
			}
		})
	}
	<-ctx.Done()
	proxy.AwaitOpenWork(proxies.all...)
	stopCommands()
	wg.Wait()
	proxies.finish()
	stopServing()
	served.Wait()
	proxies.stop()
	stop()
	kept.Wait()
	return nil
}

// RunOnce fetches the newest config once and applies it to every target; with cfg.Noop it only prints what would change. If no store or
// watcher responds, it applies the cached config and returns an error that says so.
func RunOnce(ctx context.Context, cfg Config, logger hclog.Logger) error {
	configs, err := NewSource(cfg, logger)
	if err != nil {
		return err
	}
	sourceErr := configs.Refresh(ctx)
	head := configs.Head()
	if head == nil && sourceErr == nil {
		sourceErr = configs.NonePublished()
	}
	if head == nil {
		return fmt.Errorf("no published config available: %w", sourceErr)
	}
	if sourceErr != nil {
		sourceErr = fmt.Errorf("used the cached config, version %d: %w", head.Document.Version, sourceErr)
	}
	st := openState(cfg.CacheDir, logger)
	errs := []error{sourceErr}
	for _, t := range cfg.Targets {
		one := &target{Target: t, cfg: &cfg, state: st}
		if cfg.Noop {
			err = one.preview(ctx, head, cfg.Out)
		} else {
			err = applyAndRecord(ctx, one, head, logger.With("target", t.name()))
		}
		errs = append(errs, err)
	}
	if cfg.Noop {
		errs = append(errs, previewProxies(cfg, head.Document, cfg.Out))
	}
	if cfg.OnChange != nil && !cfg.Noop {
		cfg.OnChange(head.Document)
	}
	return errors.Join(errs...)
}

// followTarget applies each new config to one target until ctx ends. Targets are independent, so a hanging reload delays only its own.
func followTarget(ctx context.Context, configs *source.Source, t *target, logger hclog.Logger) {
	if _, sink := t.sink(); sink != nil {
		(&sinkUpdater{target: t, sink: sink, configs: configs, logger: logger}).run(ctx)
		return
	}
	backoff := retryMin
	head, err := configs.Next(ctx, nil)
	for err == nil {
		if head, err = t.debounce(ctx, configs, head); err != nil {
			return
		}
		var pause time.Duration // a file is not looked at again
		applyErr := applyAndRecord(ctx, t, head, logger)
		if applyErr != nil {
			logger.Warn("config not applied", "version", head.Document.Version, "retry", backoff, "error", applyErr)
			pause = backoff
		}
		last := head
		if head, err = nextWithin(ctx, configs, last, pause); applyErr != nil && head == last {
			backoff = retry.Backoff{First: retryMin, Max: retryMax}.Next(backoff)
		} else {
			backoff = retryMin
		}
	}
}

// applyAndRecord applies the config head to the target, and records the result in the status report, the state file and the log.
func applyAndRecord(ctx context.Context, t *target, head *publish.Head, logger hclog.Logger) error {
	start := time.Now()
	changes, err := t.apply(ctx, head)
	return t.recordResult(head, time.Since(start), changes, err, logger)
}

// recordResult writes the result of applying head to the status report, the state file and the log. It returns err with the target's name.
func (t *target) recordResult(head *publish.Head, took time.Duration, changes []string, err error, logger hclog.Logger) error {
	if err == nil && t.applied == head && len(changes) == 0 {
		return nil // it was only looked at again
	}
	if t.running != nil {
		t.running.recordResult(t.name(), head, took, len(changes) > 0, err, time.Now())
	}
	t.state.record(t.name(), head, err)
	if err != nil {
		t.applied = nil
		if len(changes) > 0 {
			logger.Info("config applied in part", "version", head.Document.Version, "changes", strings.Join(changes, "; "))
		}
		return fmt.Errorf("target %s: %w", t.name(), err)
	}
	t.applied = head
	if len(changes) > 0 {
		logger.Info("config applied", "version", head.Document.Version, "took", took.Round(time.Millisecond), "changes",
			strings.Join(changes, "; "))
	}
	return nil
}
