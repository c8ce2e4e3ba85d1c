package web

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/app"
	"github.com/failoverd/failoverd/internal/follow"
)

// Options say how a follower with a token runs.
type Options struct {
	// Config has the Token. Without products it follows the token's. Its CacheDir is the state directory.
	Config follow.Config
	// Endpoints are watchers to enroll at, besides those that the token names.
	Endpoints []string
	// Once applies the newest config once, as follow.RunOnce does.
	Once bool
}

// Run enrolls, and follows until ctx ends. It returns an error when the watchers refuse the token for good, so that no application
// is led to a master that may have been replaced.
func Run(ctx context.Context, o Options, logger hclog.Logger) error {
	token, err := o.readToken()
	if err == nil {
		err = errors.Join(o.Config.Check(), o.fitTo(token))
	}
	if err != nil {
		return &app.ConfigError{Err: err}
	}
	cfg := o.Config
	if cfg.CacheDir != "" {
		if err := checkWritable(cfg.CacheDir); err != nil && len(cfg.Targets) > 0 {
			return &app.ConfigError{Err: fmt.Errorf("cacheDir: %w", err)}
		} else if err != nil {
			logger.Warn("state directory not writable, so each start needs the watchers", "error", err)
			cfg.CacheDir = ""
		}
	}
	e := &enrollment{Options: o, first: token, dir: cfg.CacheDir, logger: logger, kick: make(chan struct{}, 1)}
	if err := e.start(ctx, !o.Once); ctx.Err() != nil && !o.Once {
		return nil
	} else if err != nil {
		return err
	}
	if cfg.Enrollment = e; o.Once {
		return follow.RunOnce(ctx, cfg, logger)
	}
	ctx, stop := context.WithCancel(ctx)
	var refusal error
	var keeping sync.WaitGroup
	keeping.Go(func() {
		refusal = e.keep(ctx)
		stop()
	})
	err = follow.Run(ctx, cfg, logger)
	stop()
	keeping.Wait()
	return errors.Join(err, refusal)
}

// readToken returns the token for many hosts that the configuration names.
func (o Options) readToken() (api.Token, error) {
	text, err := o.Config.Token.Read()
	if err != nil {
		return api.Token{}, fmt.Errorf("the token: %w", err)
	}
	token, err := api.ParseToken(text)
	if err == nil && !token.Many {
		err = errors.New("this token is for one host and \"failoverd enroll\": a follower takes one of " +
			"\"failoverd token create --role web --many\"")
	}
	return token, err
}

// fitTo limits the configuration to the token's product, and returns an error if it needs another one.
func (o *Options) fitTo(token api.Token) error {
	if len(o.Endpoints) > 0 {
		if _, err := api.NewClient(o.Endpoints, new(tls.Config)); err != nil {
			return err
		}
	}
	if token.Product == "" {
		return nil
	}
	needed := slices.Clone(o.Config.Products)
	for _, p := range o.Config.Proxies {
		needed = append(needed, p.Product)
	}
	for _, product := range needed {
		if product != "" && product != token.Product {
			return fmt.Errorf("the token is for %s, so this host cannot follow %s: a token without --product is for all", token.Product, product)
		}
	}
	o.Config.Products = []string{token.Product}
	return nil
}
