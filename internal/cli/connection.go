package cli

import (
	"cmp"
	"crypto/tls"
	"errors"
	"io/fs"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/pki"
)

// connection holds the watchers' addresses and the client's TLS files.
type connection struct {
	endpoints     []string
	ca, Cert, key string
}

// FindConnection returns the connection settings. Each comes from its flag, else its environment variable, else the client config file. An
// enrolled host that has none of these uses the certificate of one of its services.
func (c *Kit) FindConnection() (connection, error) {
	with := c.connection.withDefaults(connection{ca: c.Env("FAILOVERD_CA"), Cert: c.Env("FAILOVERD_CERT"), key: c.Env("FAILOVERD_KEY"),
		endpoints: SplitEndpoints(c.Env("FAILOVERD_ENDPOINTS"))})
	if path := config.FindClient(c.Env, c.SystemClient); path != "" && !with.isComplete() {
		file, err := config.LoadClient(path)
		switch {
		case err == nil:
			if path == c.SystemClient {
				file = c.withRenewedCertificate(file)
			}
			with = with.withDefaults(connection{file.Endpoints, file.CA, file.Cert, file.Key})
		case errors.Is(err, fs.ErrPermission) && path == c.SystemClient && with.HasCertificate():
			// This user has a certificate, and the file is root's.
		default:
			return connection{}, connectionFileError(err)
		}
	} else if len(with.endpoints) == 0 && with.ca+with.Cert+with.key == "" {
		with = c.hostConnection()
	}
	return with.withDefaults(connection{endpoints: []string{api.DefaultListen}}), nil
}

// SplitEndpoints splits a comma-separated list of watcher addresses, and drops the empty ones.
func SplitEndpoints(list string) []string {
	var endpoints []string
	for endpoint := range strings.SplitSeq(list, ",") {
		if endpoint = strings.TrimSpace(endpoint); endpoint != "" {
			endpoints = append(endpoints, endpoint)
		}
	}
	return endpoints
}

// withDefaults returns c with its empty fields taken from other.
func (c connection) withDefaults(other connection) connection {
	if len(c.endpoints) == 0 {
		c.endpoints = other.endpoints
	}
	return connection{c.endpoints, cmp.Or(c.ca, other.ca), cmp.Or(c.Cert, other.Cert), cmp.Or(c.key, other.key)}
}

// HasCertificate reports whether the CA, the client certificate and its key are all set.
func (c connection) HasCertificate() bool { return c.ca != "" && c.Cert != "" && c.key != "" }

// isComplete reports whether c has endpoints and, unless all of them are http:// URLs, a certificate.
func (c connection) isComplete() bool {
	needsCertificate := slices.ContainsFunc(c.endpoints, func(e string) bool { return !strings.HasPrefix(e, "http://") })
	return len(c.endpoints) > 0 && (c.HasCertificate() || !needsCertificate)
}

func (c connection) TLSConfig() (*tls.Config, error) {
	switch {
	case c.HasCertificate():
		_, client, err := pki.LoadTLS(c.ca, c.Cert, c.key)
		if err != nil {
			return nil, connectionFileError(err)
		}
		return client, nil
	case c.ca == "" && c.Cert == "" && c.key == "":
		return nil, nil
	}
	return nil, Usagef("--ca, --cert and --key (or FAILOVERD_CA, _CERT and _KEY, or ca, cert and key in client.yaml) go together")
}

// connectionFileError returns the usage error for a client file or certificate that cannot be read, with a hint if permission is denied.
func connectionFileError(err error) error {
	e := &ExitError{Code: ExitUsage, Message: err.Error(), Cause: err}
	if errors.Is(err, fs.ErrPermission) {
		e.Hint = "run the command with sudo, or name a certificate of your own in ~/.config/failoverd/client.yaml"
	}
	return e
}
