package follow

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/failoverd/failoverd/internal/follow/source"
	"github.com/failoverd/failoverd/internal/host/dial"
	"github.com/failoverd/failoverd/internal/host/endpoints"
	"github.com/failoverd/failoverd/internal/object"
)

const connectTimeout = 3 * time.Second

// NewSource validates cfg and returns the Source that fetches published configs from its stores and watchers.
func NewSource(cfg Config, logger hclog.Logger) (*source.Source, error) {
	if err := cfg.Check(); err != nil {
		return nil, err
	}
	stores := map[string]object.Store{}
	if cfg.StoreURL != "" || cfg.Store != nil {
		stores["store"] = cfg.Store
	}
	for _, s := range cfg.Stores {
		stores["store "+s.Name] = cfg.Opened[s.Name]
	}
	for name, store := range stores {
		if store == nil {
			return nil, fmt.Errorf("follow: %s was not opened", name)
		}
	}
	client, err := cfg.httpClient()
	if err != nil {
		return nil, err
	}
	watchers, err := endpoints.Reloading(cfg.Endpoints, watcherURLs)
	if err != nil {
		return nil, err
	}
	var forbidden func()
	if cfg.Enrollment != nil {
		watchers, forbidden = cfg.Enrollment.Watchers, cfg.Enrollment.Forbidden
	}
	id, _ := followerID(cfg)
	return source.New(source.Config{Stores: stores, Poll: cmp.Or(cfg.Poll, defaultPoll), Endpoints: watchers, Client: client, ID: id,
		Trust: cfg.loadPublicKeys, Products: cfg.Products, AllowEmpty: cfg.AllowEmpty, CacheDir: cfg.CacheDir, Forbidden: forbidden}, logger)
}

// watcherURLs expands the entries of Config.Endpoints, which may be files, to validated base URLs.
func watcherURLs(entries []string) ([]string, error) {
	urls, err := endpoints.Expand(entries)
	for _, endpoint := range urls {
		u, err := url.Parse(endpoint)
		if err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Host == "" || u.User != nil || u.RawQuery != "" {
			return nil, errors.New("want https://host:port")
		}
	}
	return urls, err
}

// httpClient returns the HTTP client for the watchers. It follows no redirects.
func (c *Config) httpClient() (*http.Client, error) {
	tlsConfig, err := c.TLS.config()
	if err != nil {
		return nil, err
	}
	if c.Enrollment != nil {
		tlsConfig = c.Enrollment.TLS()
	}
	return &http.Client{
		Transport: &http.Transport{
			TLSClientConfig:     tlsConfig,
			TLSHandshakeTimeout: connectTimeout,
			MaxIdleConnsPerHost: 3, // for configs, announcements and reports
			DialContext:         dial.Dialer{Timeout: connectTimeout, KeepAlive: 5 * time.Second}.DialContext,
		},
		// A redirect would lead to a server that the config does not name.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}, nil
}
