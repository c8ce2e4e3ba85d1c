package requests

import (
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/pki"
)

// Caller identifies who sent a request.
type Caller struct {
	// Actor is the name for the history. Via is the tool that sent the request.
	Actor, Via string
	// IssuedBy is who issued the actor's panel session, if that is somebody else.
	IssuedBy string
	// From is the caller's IP address.
	From string
	// Guard is true if the caller is a database server's guard, which may ask only about that server.
	Guard bool
	// Identity is what the caller's certificate says. It is zero without TLS and for the users of this watcher's panel.
	Identity pki.Identity
	// Machine is what the caller says of its machine.
	Machine api.Machine
}

// Reason returns the reason to record in the history: given, or if that is empty a default that names the caller.
func (c Caller) Reason(given string) string {
	if strings.TrimSpace(given) == "" {
		return "asked for by " + c.Actor
	}
	return given
}

// Sees reports whether the caller's certificate covers the product. The product "" needs a certificate for all products.
func (c Caller) Sees(product string) bool { return c.Identity.Covers(product) }

// IsProductScoped reports whether the caller's certificate is for some products only.
func (c Caller) IsProductScoped() bool { return len(c.Identity.Products) > 0 }

// VisibleProducts returns those of the products that the caller's certificate covers.
func (c Caller) VisibleProducts(products []string) []string {
	return slices.DeleteFunc(slices.Clone(products), func(name string) bool { return !c.Sees(name) })
}

// Credential returns the caller's certificate, or nil if there is none.
func (c Caller) Credential() *journal.Credential {
	if c.Identity.Role == "" {
		return nil
	}
	return new(CredentialOf(c.Identity))
}

// CredentialOf converts a certificate's identity to the form that the journal stores.
func CredentialOf(i pki.Identity) journal.Credential {
	return journal.Credential{Role: i.Role, Name: i.Name, Products: i.Products, Key: i.Key, Since: i.Since, Expires: i.Expires,
		Authority: i.Authority}
}
