package main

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
	ca, cert, key string
}

// findConnection returns the connection settings. Each comes from its flag, else its environment variable, else the client config file. An
// enrolled host that has none of these uses the certificate of one of its services.
func (c *cli) findConnection() (connection, error) {
	with := c.connection.withDefaults(connection{ca: c.env("FAILOVERD_CA"), cert: c.env("FAILOVERD_CERT"), key: c.env("FAILOVERD_KEY"),
		endpoints: splitEndpoints(c.env("FAILOVERD_ENDPOINTS"))})
	if path := config.FindClient(c.env, c.systemClient); path != "" && !with.isComplete() {
		file, err := config.LoadClient(path)
		switch {
		case err == nil:
			if path == c.systemClient {
				file = c.withRenewedCertificate(file)
			}
			with = with.withDefaults(connection{file.Endpoints, file.CA, file.Cert, file.Key})
		case errors.Is(err, fs.ErrPermission) && path == c.systemClient && with.hasCertificate():
			// This user has a certificate, and the file is root's.
		default:
			return connection{}, connectionFileError(err)
		}
	} else if len(with.endpoints) == 0 && with.ca+with.cert+with.key == "" {
		with = c.hostConnection()
	}
	return with.withDefaults(connection{endpoints: []string{api.DefaultListen}}), nil
}

// splitEndpoints splits a comma-separated list of watcher addresses, and drops the empty ones.
func splitEndpoints(list string) []string {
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
	return connection{c.endpoints, cmp.Or(c.ca, other.ca), cmp.Or(c.cert, other.cert), cmp.Or(c.key, other.key)}
}

// hasCertificate reports whether the CA, the client certificate and its key are all set.
func (c connection) hasCertificate() bool { return c.ca != "" && c.cert != "" && c.key != "" }

// isComplete reports whether c has endpoints and, unless all of them are http:// URLs, a certificate.
func (c connection) isComplete() bool {
	needsCertificate := slices.ContainsFunc(c.endpoints, func(e string) bool { return !strings.HasPrefix(e, "http://") })
	return len(c.endpoints) > 0 && (c.hasCertificate() || !needsCertificate)
}

func (c connection) tlsConfig() (*tls.Config, error) {
	switch {
	case c.hasCertificate():
		_, client, err := pki.LoadTLS(c.ca, c.cert, c.key)
		if err != nil {
			return nil, connectionFileError(err)
		}
		return client, nil
	case c.ca == "" && c.cert == "" && c.key == "":
		return nil, nil
	}
	return nil, usagef("--ca, --cert and --key (or FAILOVERD_CA, _CERT and _KEY, or ca, cert and key in client.yaml) go together")
}

// connectionFileError returns the usage error for a client file or certificate that cannot be read, with a hint if permission is denied.
func connectionFileError(err error) error {
	e := &exitError{code: exitUsage, message: err.Error(), cause: err}
	if errors.Is(err, fs.ErrPermission) {
		e.hint = "run the command with sudo, or name a certificate of your own in ~/.config/failoverd/client.yaml"
	}
	return e
}
