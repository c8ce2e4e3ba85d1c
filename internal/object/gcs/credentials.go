package gcs

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"cloud.google.com/go/compute/metadata"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/google"

	"github.com/failoverd/failoverd/internal/host/cause"
	"github.com/failoverd/failoverd/internal/host/textfile"
	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/object/remote"
)

// CredentialsVariable names the file of a service account's key, or of an identity federation.
const CredentialsVariable = "GOOGLE_APPLICATION_CREDENTIALS"

// Variables are those of the environment that this package reads.
var Variables = []string{CredentialsVariable, "STORAGE_EMULATOR_HOST"}

const scope = "https://www.googleapis.com/auth/devstorage.read_write"

// credentials are those of file, else of gcloud's login, else of the machine. They are looked for again after a failure, so that a new
// key needs no restart.
type credentials struct {
	file  string
	found atomic.Pointer[google.Credentials]
}

func (c *credentials) forget() { c.found.Store(nil) }

func (c *credentials) token() (token *oauth2.Token, err error) {
	found := c.found.Load()
	if found == nil {
		if found, err = c.find(); err != nil {
			return nil, noCredentials(err)
		}
		c.found.Store(found)
	}
	if token, err = found.TokenSource.Token(); err == nil {
		return token, nil
	}
	c.forget()
	if errors.As(err, new(metadata.NotDefinedError)) {
		return nil, noCredentials(err)
	}
	if refusal, is := errors.AsType[*oauth2.RetrieveError](err); is {
		return nil, remote.StatusError(refusal.Response.StatusCode, "Google gives no token: "+strings.Join(strings.Fields(err.Error()), " "))
	}
	return nil, fmt.Errorf("%w: no token of Google: %w", object.ErrUnavailable, cause.OfRequest(err))
}

func noCredentials(err error) error {
	return fmt.Errorf("no credentials for Google: give this machine a service account, or set %s: %v", CredentialsVariable, err)
}

func (c *credentials) find() (*google.Credentials, error) {
	client := remote.NewClient()
	client.Timeout = 10 * time.Second
	ctx := context.WithValue(context.Background(), oauth2.HTTPClient, client) // it serves all later tokens
	if c.file == "" {
		return google.FindDefaultCredentials(ctx, scope)
	}
	text, err := textfile.Read(c.file)
	if err != nil {
		return nil, err
	}
	var file struct{ Type google.CredentialsType }
	if json.Unmarshal(text, &file) != nil {
		return nil, fmt.Errorf("%s is not JSON", c.file)
	}
	return google.CredentialsFromJSONWithType(ctx, text, file.Type, scope)
}
