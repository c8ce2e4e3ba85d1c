package api

import (
	"context"
	"net/url"
)

// Targets is a group of addresses to scrape, with labels, in the format of Prometheus' http_sd_config.
type Targets struct {
	Targets []string          `json:"targets"` // host:port
	Labels  map[string]string `json:"labels"`
}

// InRole is the reply to a load balancer's health check that passed: the server is the writer, or a reader, as was asked.
type InRole struct {
	Product string `json:"product"`
	Server  string `json:"server"`
	Role    string `json:"role"` // writer or reader
	Epoch   uint64 `json:"epoch"`
	// Text is a sentence for a person.
	Text string `json:"text"`
}

// Writer asks whether the server is the product's writable master, as a load balancer does. If it is not, the error has the code NotInRole.
// If the watchers cannot tell, because no leader is confirmed, the code is NoQuorum.
func (c *Client) Writer(ctx context.Context, product, server string) (InRole, error) {
	return get[InRole](ctx, c, "/v1/products/"+url.PathEscape(product)+"/servers/"+url.PathEscape(server)+"/writer", nil)
}

// Health returns the part of the status that monitoring needs. The other fields are empty.
func (c *Client) Health(ctx context.Context) (Status, error) {
	return get[Status](ctx, c, "/v1/health", nil)
}
