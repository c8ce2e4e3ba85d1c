package api

import "context"

// MySQLKeysRequest asks for the keys of an enrolled host's MySQL server.
type MySQLKeysRequest struct {
	// PublicKey is the key for the certificate, in PKIX form.
	PublicKey []byte `json:"publicKey"`
}

// MySQLKeys are in PEM. They are empty if the watchers verify the servers with another CA than the installation's.
type MySQLKeys struct {
	// Certificate is the server's, with its chain.
	Certificate string `json:"certificate,omitempty"`
	// PrivateRSA and PublicRSA are the product's pair for logins without TLS.
	PrivateRSA string `json:"privateRSA,omitempty"`
	PublicRSA  string `json:"publicRSA,omitempty"`
}

// MySQLKeys returns the keys of the caller's MySQL server. It is safe to retry.
func (c *Client) MySQLKeys(ctx context.Context, ask MySQLKeysRequest) (MySQLKeys, error) {
	return call[MySQLKeys](ctx, c, "/v1/enroll/mysql-keys", ask, false)
}
