// Package login decides who may use the panel with a browser: sessions, one-time links
// and certificates. The watchers' journal has the sessions, so one counts at every watcher.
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
	// Products are those that the person may see; empty for all.
	Products []string
	// Way is how the person was recognized, and Session the ID of the session; empty with a certificate.
	Way, Session string
	// IssuedBy is who issued the session, if that is somebody else.
	IssuedBy string
}

// Sees says whether the person may look at a product.
func (p Person) Sees(product string) bool {
	return p.Role.Includes(journal.Viewer) && (len(p.Products) == 0 || slices.Contains(p.Products, product))
}

// May says whether the person's role allows something that needs the given role, for this product. An empty name stands
// for all products, and needs a person who sees all of them.
func (p Person) May(role journal.Role, product string) bool {
	return p.Role.Includes(role) && p.Sees(product)
}

type personKey struct{}

// With is a context in which the person asks. Handler makes one for each request; tests do so themselves.
func With(ctx context.Context, p Person) context.Context {
	return context.WithValue(ctx, personKey{}, p)
}

// PersonOf is the person behind a request. The zero Person may do nothing.
func PersonOf(ctx context.Context) Person {
	p, _ := ctx.Value(personKey{}).(Person)
	return p
}
