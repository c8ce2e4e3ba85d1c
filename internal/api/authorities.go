package api

import (
	"context"
	"crypto/sha256"
	"fmt"
)

// AuthoritiesPath is the route at which a guard fetches the CAs by which its MySQL server verifies its sources and donors.
const AuthoritiesPath = "/v1/guard/authorities"

// AuthoritiesRequest says which files of CAs a data directory has.
type AuthoritiesRequest struct {
	// UUID is the server_uuid in that directory.
	UUID string `json:"uuid"`
	// Has has the AuthorityDigest of each file, by its name.
	Has map[string]string `json:"has,omitempty"`
}

// AuthoritiesReply answers an AuthoritiesRequest.
type AuthoritiesReply struct {
	// Files has the content of each file that is missing or outdated, by its name. A client would make one line of a text.
	Files map[string][]byte `json:"files,omitempty"`
}

// AuthorityDigest identifies the content of a CA's file.
func AuthorityDigest(content []byte) string { return fmt.Sprintf("%x", sha256.Sum256(content)) }

// Authorities returns the files that the guard's server lacks. It waits a few seconds if there are none, and is safe to retry.
func (c *Client) Authorities(ctx context.Context, ask AuthoritiesRequest) (AuthoritiesReply, error) {
	return call[AuthoritiesReply](ctx, c, AuthoritiesPath, ask, false)
}
