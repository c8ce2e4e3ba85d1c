package object

import "context"

// Refusing is a Store and an Undeleter that fails every call with Err. It replaces a store that must not be contacted.
type Refusing struct{ Err error }

// Get always fails with r.Err.
func (r Refusing) Get(context.Context, string) (Object, error) { return Object{}, r.Err }

// GetIfChanged always fails with r.Err.
func (r Refusing) GetIfChanged(context.Context, string, string) (Object, error) {
	return Object{}, r.Err
}

// GetRange always fails with r.Err.
func (r Refusing) GetRange(context.Context, string, int64, int64) ([]byte, error) { return nil, r.Err }

// Put always fails with r.Err.
func (r Refusing) Put(context.Context, string, []byte, Condition) (string, error) { return "", r.Err }

// Upload always fails with r.Err.
func (r Refusing) Upload(context.Context, string) (Upload, error) { return nil, r.Err }

// List always fails with r.Err.
func (r Refusing) List(context.Context, string) ([]Entry, error) { return nil, r.Err }

// Delete always fails with r.Err.
func (r Refusing) Delete(context.Context, string) error { return r.Err }

// Unfinished always fails with r.Err.
func (r Refusing) Unfinished(context.Context, string) ([]Unfinished, error) { return nil, r.Err }

// Discard always fails with r.Err.
func (r Refusing) Discard(context.Context, Unfinished) error { return r.Err }

// Deleted always fails with r.Err.
func (r Refusing) Deleted(context.Context, string) ([]Deleted, error) { return nil, r.Err }

// Undelete always fails with r.Err.
func (r Refusing) Undelete(context.Context, Deleted) error { return r.Err }
