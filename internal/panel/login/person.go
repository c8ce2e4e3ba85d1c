// Package login decides who may use the panel with a browser: sessions, one-time links and certificates. The watchers' journal has the
// sessions, so one counts at every watcher. The package must not render a product or give an order.
package login

import (
	"context"
	"slices"

	"github.com/failoverd/failoverd/internal/journal"
)

// Person is a user of the panel.
type Person struct {
	Name string
	Role journal.Role
	// Products lists the products that the user may see. Empty means all.
	Products []string
	// Way is the login method. Session is the session's ID, or empty for a login by client certificate.
	Way, Session string
	// IssuedBy names the issuer of the session, if that is not the user.
	IssuedBy string
}

// Sees reports whether the user may view the product.
func (p Person) Sees(product string) bool {
	return p.Role.Includes(journal.Viewer) && (len(p.Products) == 0 || slices.Contains(p.Products, product))
}

// May reports whether the user has at least this role for the product. An empty product name stands for all products.
func (p Person) May(role journal.Role, product string) bool {
	return p.Role.Includes(role) && p.Sees(product)
}

// personKey is the context key of the logged-in user.
type personKey struct{}

// WithPerson returns a context that carries the logged-in user. The login handler calls it for each request.
func WithPerson(ctx context.Context, p Person) context.Context {
	return context.WithValue(ctx, personKey{}, p)
}

// PersonOf returns the logged-in user from a request's context, or the zero Person, who may do nothing.
func PersonOf(ctx context.Context) Person {
	p, _ := ctx.Value(personKey{}).(Person)
	return p
}
