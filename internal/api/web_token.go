package api

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"strings"

	"github.com/failoverd/failoverd/internal/pki"
)

// WebEnrollPath is the URL path at which a follower uses a token for many hosts.
const WebEnrollPath = "/v1/enroll/web"

// WebEnrollRequest asks for a follower's short-lived certificate. The follower repeats it to renew the certificate.
type WebEnrollRequest struct {
	Secret string `json:"secret"`
	// Request is a certificate signing request in DER: see Token.SigningRequest.
	Request []byte `json:"request"`
}

// WebGrant is all that a token for many hosts yields.
type WebGrant struct {
	// Certificate is a follower's certificate chain, in PEM.
	Certificate string `json:"certificate"`
	// Watchers are the base URLs of their APIs.
	Watchers []string `json:"watchers"`
	// PublicKeys verify the published config.
	PublicKeys string `json:"publicKeys"`
}

// EnrollWeb uses a token for many hosts. It changes nothing at the watchers.
func (c *Client) EnrollWeb(ctx context.Context, ask WebEnrollRequest) (WebGrant, error) {
	return call[WebGrant](ctx, c, WebEnrollPath, ask, false)
}

// SigningRequest returns a certificate signing request in DER, which proves that the key's owner has this token.
func (t Token) SigningRequest(keyPEM []byte) ([]byte, error) {
	key, err := pki.ParseKey(keyPEM)
	if err != nil {
		return nil, err
	}
	return x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{Subject: pkix.Name{CommonName: HashSecret(t.Secret)}}, key)
}

// FetchCA returns the CA file that the token pins, from one of the token's watchers.
func (t Token) FetchCA(ctx context.Context) (string, error) {
	// Nothing secret is sent on this connection, and its answer is checked against the pin.
	stranger, err := NewClient(t.Endpoints, &tls.Config{MinVersion: tls.VersionTLS13, InsecureSkipVerify: true})
	if err != nil {
		return "", BadRequestf("the token is damaged: %v", err)
	}
	defer stranger.reads.CloseIdleConnections()
	reply, err := stranger.CA(ctx, t.Pin)
	if errors.Is(err, ErrUnreachable) {
		return "", Errorf(Internal, "%v", err).WithHelp("this host must reach the watchers at their port 7480")
	}
	if err != nil {
		return "", err
	}
	if Pin([]byte(reply.CA)) != t.Pin {
		return "", Errorf(Refused, "%s has another CA than the token pins, so the token was not sent", strings.Join(t.Endpoints, " or "))
	}
	return reply.CA, nil
}

// WatchersOf returns a TLS config without a client certificate, which accepts only the watchers of this CA file.
func WatchersOf(ca string) (*tls.Config, error) {
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM([]byte(ca)) {
		return nil, fmt.Errorf("the CA file with the pin %s holds no certificate", Pin([]byte(ca)))
	}
	return pki.RequireRole(&tls.Config{MinVersion: tls.VersionTLS13, RootCAs: roots}, pki.RoleWatcher), nil
}

// CloseIdleConnections closes the connections that the client keeps for later calls.
func (c *Client) CloseIdleConnections() { c.reads.CloseIdleConnections() }
