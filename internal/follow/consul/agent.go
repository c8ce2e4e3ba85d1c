package consul

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/host/cause"
	"github.com/failoverd/failoverd/internal/host/textfile"
)

// agent is a client for Consul's HTTP API (API documentation, "KV Store" and "Transactions").
type agent struct {
	url, token string
	client     *http.Client
}

// kvPair is an entry of Consul's key-value store, as the API returns it.
type kvPair struct {
	Key         string
	Value       []byte
	Flags       uint64
	ModifyIndex uint64
}

// txnOp is one operation of a Consul transaction. A transaction has at most 64.
type txnOp struct {
	Verb  string
	Key   string
	Value []byte
	Flags uint64
	Index uint64 // for the verb "cas": the ModifyIndex that the key must still have
}

// errRefused means that Consul rolled back a transaction: a key has changed since it was read, or the token may not write.
var errRefused = errors.New("the transaction is refused")

const (
	connectTimeout = 3 * time.Second
	// maxResponseBytes limits how much of a response is read.
	maxResponseBytes = 16 << 20
)

// agent returns a client for the configured Consul agent. It reads the token and the CA file.
func (c *Config) agent() (*agent, error) {
	token, err := c.Token.Read()
	if err != nil {
		return nil, err
	}
	settings := &tls.Config{MinVersion: tls.VersionTLS12}
	if c.CA != "" {
		source, err := textfile.Read(c.CA)
		if err != nil {
			return nil, fmt.Errorf("ca: %w", err)
		}
		settings.RootCAs = x509.NewCertPool()
		if !settings.RootCAs.AppendCertsFromPEM(source) {
			return nil, fmt.Errorf("ca: no certificate in %s", c.CA)
		}
	}
	return &agent{url: strings.TrimSuffix(c.URL, "/"), token: token, client: &http.Client{
		Transport: &http.Transport{TLSClientConfig: settings, TLSHandshakeTimeout: connectTimeout,
			DialContext: (&net.Dialer{Timeout: connectTimeout}).DialContext},
		// The token is for this server alone.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}, nil
}

// read returns all keys that begin with the prefix.
func (a *agent) read(ctx context.Context, prefix string) (map[string]kvPair, error) {
	var pairs []kvPair
	status, err := a.call(ctx, http.MethodGet, "/v1/kv/"+(&url.URL{Path: prefix}).EscapedPath()+"?recurse", nil, &pairs)
	if err != nil && status != http.StatusNotFound {
		return nil, err
	}
	now := map[string]kvPair{}
	for _, p := range pairs {
		now[p.Key] = p
	}
	return now, nil
}

// commit runs the operations in one atomic transaction.
func (a *agent) commit(ctx context.Context, operations []txnOp) error {
	var body []map[string]txnOp
	for _, o := range operations {
		body = append(body, map[string]txnOp{"KV": o})
	}
	status, err := a.call(ctx, http.MethodPut, "/v1/txn", body, nil)
	if status == http.StatusConflict {
		return fmt.Errorf("%w: %w", errRefused, err)
	}
	return err
}

// call sends in as a JSON request and decodes the response into out. Either may be nil.
func (a *agent) call(ctx context.Context, method, path string, in, out any) (status int, err error) {
	var body io.Reader
	if in != nil {
		text, err := json.Marshal(in)
		if err != nil {
			return 0, err
		}
		body = bytes.NewReader(text)
	}
	request, err := http.NewRequestWithContext(ctx, method, a.url+path, body)
	if err != nil {
		return 0, err
	}
	if a.token != "" {
		request.Header.Set("X-Consul-Token", a.token)
	}
	response, err := a.client.Do(request)
	if err != nil {
		return 0, cause.OfRequest(err)
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(io.LimitReader(response.Body, maxResponseBytes))
	if err != nil {
		return response.StatusCode, err
	}
	if response.StatusCode != http.StatusOK {
		return response.StatusCode, fmt.Errorf("%s %s answered %s: %.200s", method, path, response.Status, errorText(answer))
	}
	if out == nil {
		return response.StatusCode, nil
	}
	return response.StatusCode, json.Unmarshal(answer, out)
}

// errorText returns the first error of a refused transaction, or else the whole response body.
func errorText(answer []byte) string {
	var refused struct{ Errors []struct{ What string } }
	if json.Unmarshal(answer, &refused) == nil && len(refused.Errors) > 0 {
		return refused.Errors[0].What
	}
	return string(bytes.TrimSpace(answer))
}
