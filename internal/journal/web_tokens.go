package journal

import (
	"strings"
	"time"
)

// ManyHosts marks a token with which any number of web servers enroll. The journal learns nothing of these hosts.
type ManyHosts struct {
	Created time.Time `json:"created"`
	// Pin is that in the token's text, by which a new host recognizes the watchers.
	Pin string `json:"pin"`
	// Watchers has the Raft addresses of those that the text names. Unlike an API's address, all watchers spell them alike.
	Watchers []string `json:"watchers"`
}

// passingPrefix begins the name of each certificate that a token for many hosts has made. No enrolled host has a colon in its name.
const passingPrefix = "web:"

// PassingName returns the name of the web server that has this key. The name holds the token's ID, by which a revocation finds it.
func (t Token) PassingName(key string) string {
	return passingPrefix + t.ID() + ":" + key[:min(12, len(key))]
}

// TokenOfName returns the ID of the token for many hosts that has made the certificate of this name, or "".
func TokenOfName(name string) string {
	rest, passing := strings.CutPrefix(name, passingPrefix)
	if id, _, whole := strings.Cut(rest, ":"); passing && whole {
		return id
	}
	return ""
}

// revokeCertificatesOf revokes all that a token for many hosts has made. The revocation outlives the token's record.
func (s *State) revokeCertificatesOf(token Token, index uint64, c Command) error {
	return s.addRevocation(index, c, Revocation{Role: "follower", Name: token.PassingName("*"), Token: token.ID(),
		Reason: "token " + token.ID() + " was revoked"})
}
