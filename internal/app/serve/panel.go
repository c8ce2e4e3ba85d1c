package serve

import (
	"fmt"
	"net/http"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/panel"
	"github.com/failoverd/failoverd/internal/panel/login"
)

// newPanel returns the HTTP handler of the web control panel, with login. The panel calls this watcher's API, and falls back to the others.
func newPanel(cfg config.Config, p *Service, sessions func() []journal.Session) (http.Handler, error) {
	endpoints := []string{cfg.API.Advertise}
	for _, other := range cfg.Watchers {
		if other.API != cfg.API.Advertise {
			endpoints = append(endpoints, other.API)
		}
	}
	client, err := api.NewClient(endpoints, p.clientTLS)
	if err != nil {
		return nil, err
	}
	log := p.log.Named("panel")
	provider, err := newOIDCProvider(cfg.Panel.OIDC)
	if err != nil {
		return nil, err
	}
	return login.New(panel.New(panel.Config{Client: client, ServedBy: cfg.ID, Logger: log}),
		login.Options{Sessions: sessions, Watchers: client, Provider: provider, Logger: log}), nil
}

// newOIDCProvider returns the panel's OpenID Connect provider, or nil if none is configured.
func newOIDCProvider(o config.OIDC) (*login.Provider, error) {
	if o.Issuer == "" {
		return nil, nil
	}
	secret, err := o.ClientSecret.Read()
	if err != nil {
		return nil, fmt.Errorf("panel.oidc.clientSecret: %w", err)
	}
	p := &login.Provider{Issuer: o.Issuer, Label: o.Label, ClientID: o.ClientID, ClientSecret: secret, Scopes: o.Scopes, Claim: o.Claim,
		For: o.Session}
	for _, g := range o.Grants {
		p.Grants = append(p.Grants, login.Grant{Value: g.Value, Role: journal.Role(g.Role), Products: g.Products})
	}
	return p, nil
}
