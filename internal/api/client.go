package api

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"reflect"
	"strings"
	"sync/atomic"
	"time"

	"github.com/failoverd/failoverd/internal/host/endpoints"
	"github.com/failoverd/failoverd/internal/host/retry"
)

// Client calls the watchers' API. It is safe for concurrent use. A failed call returns the watcher's *Error, or ErrUnreachable if no
// watcher answered. If a change was sent and its answer was lost, the error matches ErrUnknownOutcome instead.
type Client struct {
	watchers       func() []string // their present base URLs
	reads, changes *http.Client
	first          atomic.Int32 // the endpoint that answered last

	// Actor is the caller's name when there is no client certificate.
	Actor string
	// Via is ViaCLI for the command line, empty for any other program.
	Via string
	// RetryFor is how long to retry while no watcher answers or there is no leader. An election takes a second or two. Default
	// 5 s.
	RetryFor time.Duration
	// AnswerTimeout is how long one watcher may take to answer before the next is asked. Default 40 s.
	AnswerTimeout time.Duration
	// OnLeaderless, if set, is called with the watcher's ID when History was answered by a watcher that knows no leader. Such
	// an answer may be out of date.
	OnLeaderless func(watcher string)
}

// ErrUnreachable means that no watcher answered. Nothing was changed.
var ErrUnreachable = errors.New("no watcher answers")

const (
	defaultRetryFor = 5 * time.Second
	connectTimeout  = time.Second
	answerTimeout   = 40 * time.Second // beyond every route's own limit
	maxReply        = 64 << 20
	maxHops         = 3 // from watcher to leader to the leader after that
)

// NewClient returns a client for the watchers at addresses. Each is a base URL, host:port, or the absolute path of a file with such.
// A host:port uses https if tlsConfig is set, and http otherwise.
func NewClient(addresses []string, tlsConfig *tls.Config) (*Client, error) {
	if len(addresses) == 0 {
		return nil, errors.New("no watcher's address is given: use --endpoints or FAILOVERD_ENDPOINTS")
	}
	watchers, err := endpoints.Follow(addresses, func(entries []string) ([]string, error) { return baseURLs(entries, tlsConfig != nil) })
	if err != nil {
		return nil, err
	}
	c := &Client{RetryFor: defaultRetryFor, watchers: watchers}
	transport := &http.Transport{
		DialContext:         (&net.Dialer{Timeout: connectTimeout}).DialContext,
		TLSClientConfig:     tlsConfig,
		TLSHandshakeTimeout: 2 * connectTimeout,
		IdleConnTimeout:     time.Minute,
	}
	// A change is never sent on a connection that may be dead already.
	fresh := transport.Clone()
	fresh.DisableKeepAlives = true
	stay := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	c.reads = &http.Client{Transport: transport, CheckRedirect: stay}
	c.changes = &http.Client{Transport: fresh, CheckRedirect: stay}
	return c, nil
}

// baseURLs returns the watchers' base URLs for what NewClient takes.
func baseURLs(addresses []string, withTLS bool) (urls []string, err error) {
	if addresses, err = endpoints.Expand(addresses); err != nil {
		return nil, err
	}
	for _, endpoint := range addresses {
		if !strings.Contains(endpoint, "://") {
			scheme := "http://"
			if withTLS {
				scheme = "https://"
			}
			endpoint = scheme + endpoint
		}
		u, err := url.Parse(endpoint)
		if err != nil || (u.Scheme != "https" && u.Scheme != "http") || u.Hostname() == "" || u.User != nil || u.RawQuery != "" ||
			strings.Trim(u.Path, "/") != "" {
			return nil, fmt.Errorf("endpoint %q is not https://host:port", endpoint)
		}
		if u.Scheme == "https" && !withTLS {
			return nil, fmt.Errorf("endpoint %s needs a certificate to show: give --ca, --cert and --key", endpoint)
		}
		urls = append(urls, u.Scheme+"://"+u.Host)
	}
	return urls, nil
}

// exchange is one API request and the variable that its response is decoded into.
type exchange struct {
	method, path string
	body         []byte
	out          any
	// changes says that the request may have an effect, and must not be sent twice.
	changes bool
	// leaderless, if not nil, receives the ID of a watcher that answered without knowing a leader. The other endpoints are
	// then tried too.
	leaderless *string
}

// get sends a GET request and returns the decoded reply.
func get[T any](ctx context.Context, c *Client, path string, query url.Values) (out T, err error) {
	if len(query) > 0 {
		path += "?" + query.Encode()
	}
	err = c.do(ctx, exchange{method: http.MethodGet, path: path, out: &out})
	return out, err
}

// call sends a POST request and returns the decoded reply. Set changes if the request must not be sent again after a lost answer.
func call[T any](ctx context.Context, c *Client, path string, body any, changes bool) (out T, err error) {
	err = c.send(ctx, path, body, &out, changes)
	return out, err
}

// post sends a POST request that changes something. It is not retried if it may have taken effect.
func (c *Client) post(ctx context.Context, path string, body any) error {
	return c.send(ctx, path, body, nil, true)
}

func (c *Client) delete(ctx context.Context, path string) error {
	return c.do(ctx, exchange{method: http.MethodDelete, path: path, changes: true})
}

// send is like call, but decodes the reply into out, which may be nil. Set changes if the POST must not be repeated after a lost answer.
func (c *Client) send(ctx context.Context, path string, body, out any, changes bool) error {
	data, err := json.Marshal(body)
	if err != nil {
		return err
	}
	return c.do(ctx, exchange{method: http.MethodPost, path: path, body: data, out: out, changes: changes})
}

// do sends the request and decodes the response. While no watcher answers or leads, it retries for up to RetryFor.
func (c *Client) do(ctx context.Context, e exchange) error {
	giveUp := time.Now().Add(c.RetryFor)
	for {
		err := c.tryEndpoints(ctx, e)
		if err == nil || !IsRetryable(err) || ctx.Err() != nil || time.Now().After(giveUp) {
			return err
		}
		if !retry.Sleep(ctx, 200*time.Millisecond) {
			return err
		}
	}
}

// IsRetryable reports whether err means that no watcher or no leader was reachable. Such a request has changed nothing.
func IsRetryable(err error) bool {
	return errors.Is(err, ErrUnreachable) || errors.Is(err, ErrNoQuorum)
}

// tryEndpoints sends the request to each watcher in turn. It moves on to the next only if one is unreachable or knows no leader.
func (c *Client) tryEndpoints(ctx context.Context, e exchange) error {
	var failures []string
	var noQuorum error
	answered := false
	watchers := c.watchers()
	for i := range watchers {
		at := (int(c.first.Load()) + i) % len(watchers)
		err := c.followRedirects(ctx, watchers[at]+e.path, e)
		switch {
		case errors.Is(err, ErrNoQuorum):
			noQuorum = err // another may know the leader
			continue
		case errors.Is(err, ErrUnreachable):
			failures = append(failures, strings.TrimPrefix(err.Error(), ErrUnreachable.Error()+": "))
			continue
		case err == nil && e.leaderless != nil && *e.leaderless != "":
			answered = true
			continue
		}
		c.first.Store(int32(at))
		return err
	}
	if answered {
		return nil
	}
	if noQuorum != nil {
		return noQuorum
	}
	return fmt.Errorf("%w: %s", ErrUnreachable, strings.Join(failures, "; "))
}

// followRedirects sends the request to one endpoint and follows redirects to the leader.
func (c *Client) followRedirects(ctx context.Context, address string, e exchange) error {
	for range maxHops {
		next, err := c.roundTrip(ctx, address, e)
		if err != nil || next == "" {
			return err
		}
		address = next
	}
	return &Error{Code: NoQuorum, Message: "the watchers do not agree on who leads", Help: HelpNoQuorum}
}

// roundTrip sends one HTTP request and decodes the response into e.out. For a redirect it returns the new URL instead.
func (c *Client) roundTrip(ctx context.Context, address string, e exchange) (next string, err error) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(c.AnswerTimeout, answerTimeout))
	defer cancel()
	sent := false
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { sent = true }})
	request, err := http.NewRequestWithContext(ctx, e.method, address, bytes.NewReader(e.body))
	if err != nil {
		return "", err
	}
	request.Header.Set("Content-Type", "application/json")
	c.setCallerHeaders(request)
	client := c.reads
	if e.changes {
		client = c.changes
	}
	response, err := client.Do(request)
	if err != nil {
		return "", transportError(address, e.changes && sent, err)
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusTemporaryRedirect {
		return response.Header.Get("Location"), nil
	}
	body, err := io.ReadAll(io.LimitReader(response.Body, maxReply))
	if err != nil {
		return "", transportError(address, e.changes, err)
	}
	if response.StatusCode != http.StatusOK {
		return "", ReadError(response, body)
	}
	if e.out == nil {
		return "", nil
	}
	if e.leaderless != nil {
		reflect.ValueOf(e.out).Elem().SetZero() // there may be another's answer in it
		*e.leaderless = response.Header.Get(LeaderlessHeader)
	}
	if err := json.Unmarshal(body, e.out); err != nil {
		return "", fmt.Errorf("%s did not answer as a watcher does, check its address: %w", request.URL.Host, err)
	}
	return "", nil
}

// transportError converts a network error to the client's error. It returns Forbidden if the watcher rejected our certificate.
// Otherwise it returns UnknownOutcome if mayHaveChanged (a change was already sent), and ErrUnreachable if not.
func transportError(address string, mayHaveChanged bool, err error) error {
	host := address
	if u, parseErr := url.Parse(address); parseErr == nil {
		host = u.Host
	}
	if wrapped, ok := errors.AsType[*url.Error](err); ok {
		err = wrapped.Err
	}
	var op *net.OpError
	if errors.As(err, &op) && op.Op == "remote error" {
		return &Error{Code: Forbidden, Message: fmt.Sprintf("%s does not accept our certificate: %v", host, op.Err),
			Help: "give --cert and --key that \"failoverd tls cert\" made with the same CA"}
	}
	if op != nil && op.Op == "dial" {
		err = op.Err // the rest of it repeats the address
	}
	if !mayHaveChanged {
		return fmt.Errorf("%w: %s: %w", ErrUnreachable, host, err)
	}
	return &Error{Code: UnknownOutcome, Message: fmt.Sprintf("%s was asked and its answer was lost (%v)", host, err), Help: HelpUnknown}
}

// ReadError converts a failed HTTP response to an *Error. The response may come from a watcher or a proxy.
func ReadError(response *http.Response, body []byte) error {
	e := &Error{}
	if err := json.Unmarshal(body, e); err == nil && e.Code != "" {
		return e
	}
	text := strings.TrimSpace(string(body))
	if strings.Contains(text, "HTTP request to an HTTPS server") { // as Go's server says it
		return &Error{Code: Forbidden, Message: fmt.Sprintf("%s lets only clients with a certificate in, and none was given",
			response.Request.URL.Host),
			Help: "give --ca, --cert and --key, or set FAILOVERD_CA, FAILOVERD_CERT and FAILOVERD_KEY"}
	}
	if response.StatusCode == http.StatusNotFound && strings.HasPrefix(response.Header.Get("Content-Type"), "text/html") { // the panel's
		return Errorf(Refused, "%s does not know %s %s: nothing was changed", response.Request.URL.Host, response.Request.Method,
			response.Request.URL.Path).WithHelp("upgrade the watchers if they are older than this program; else check the address")
	}
	if len(text) > 200 {
		text = text[:200] + "…"
	}
	return &Error{Code: Internal, Message: fmt.Sprintf("%s answered %s: %s", response.Request.URL.Host, response.Status, text)}
}

// LeaderlessHeader marks a response that may be out of date, because the watcher knows no leader. Its value is the watcher's ID.
const LeaderlessHeader = "Failoverd-Leaderless"

// ActorHeader carries the caller's name for the history. It counts only without TLS, or when a watcher relays a panel user's request.
const ActorHeader = "X-Failoverd-Actor"

// ViaHeader names the tool that sent a request: "panel" or "cli". A missing header or any other value counts as "api".
const ViaHeader = "X-Failoverd-Via"

// The values of ViaHeader.
const (
	ViaPanel = "panel"
	ViaCLI   = "cli"
	ViaAPI   = "api"
)

// onBehalfKey is the context key of the panel user for whom a request is made.
type onBehalfKey struct{}

// OnBehalfOf returns a context whose requests are made in the name of a panel user. Watchers accept this only from other watchers.
func OnBehalfOf(ctx context.Context, person string) context.Context {
	return context.WithValue(ctx, onBehalfKey{}, person)
}

// setCallerHeaders sets ActorHeader and ViaHeader on a request.
func (c *Client) setCallerHeaders(r *http.Request) {
	actor, via := c.Actor, c.Via
	if person, ok := r.Context().Value(onBehalfKey{}).(string); ok {
		actor, via = person, ViaPanel
	}
	issuer, _ := r.Context().Value(issuerKey{}).(string)
	for name, value := range map[string]string{ActorHeader: actor, ViaHeader: via, IssuerHeader: issuer} {
		if value != "" {
			r.Header.Set(name, value)
		}
	}
}
