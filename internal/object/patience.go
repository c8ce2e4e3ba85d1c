package object

import "context"

type patienceKey struct{}

// Patiently returns a context in which a store repeats reads through an outage, for as long as it repeats the
// parts of an upload. It is for requests in the midst of long work. Others fail soon, so that a person or another store can step in.
func Patiently(ctx context.Context) context.Context {
	return context.WithValue(ctx, patienceKey{}, true)
}

// IsPatient reports whether ctx comes from Patiently.
func IsPatient(ctx context.Context) bool { return ctx.Value(patienceKey{}) != nil }
