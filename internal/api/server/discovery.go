package server

import (
	"context"
	"net"
	"net/url"
	"strconv"

	"github.com/failoverd/failoverd/internal/api"
)

const (
	discoveryPath = "/v1/discovery/prometheus"
	exporterPort  = "9104" // mysqld_exporter's own default
)

// prometheusTargets serves Prometheus' HTTP service discovery. It returns the addresses of the MySQL exporters, or of the watchers.
func (h *handler) prometheusTargets(ctx context.Context, c *call) (any, error) {
	query, err := c.parameters("of", "port", "product", "local")
	if err != nil {
		return nil, err
	}
	switch query["of"] {
	case "", "servers":
	case "watchers":
		return h.watcherTargets(), nil
	default:
		return nil, api.BadRequestf("of: %q is neither servers nor watchers", query["of"])
	}
	port, given := query["port"]
	if !given {
		port = exporterPort
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return nil, api.BadRequestf("port: %q is not a port", port)
	}
	var wanted api.Filter
	if product, given := query["product"]; given {
		if _, err := h.Control.Product(product); err != nil {
			return nil, err
		}
		wanted.Products = []string{product}
	}
	out := []api.Targets{}
	for _, p := range h.Control.StatusFor(ctx, c.caller(), wanted).Products {
		for _, s := range p.Servers {
			out = append(out, serverTargets(p.Name, s, port))
		}
	}
	return out, nil
}

// serverTargets returns the Prometheus scrape target of the mysqld_exporter on a server's host.
func serverTargets(product string, s api.Server, port string) api.Targets {
	labels := map[string]string{"product": product, "server": s.Name, "seat": string(s.Seat)}
	if s.Zone != "" {
		labels["zone"] = s.Zone
	}
	if s.Facts != nil {
		labels["version"] = s.Facts.Version
	}
	return api.Targets{Targets: []string{net.JoinHostPort(s.Host, port)}, Labels: labels}
}

// watcherTargets returns the scrape targets of the watchers whose API address is known.
func (h *handler) watcherTargets() []api.Targets {
	out := []api.Targets{}
	for _, w := range h.Members.Watchers() {
		if address, err := url.Parse(w.API); err == nil && address.Host != "" {
			out = append(out, api.Targets{Targets: []string{address.Host}, Labels: map[string]string{"watcher": w.ID}})
		}
	}
	return out
}
