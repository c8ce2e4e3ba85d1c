package object

import "context"

// Refusing is a Store and a Keeper that fails every call with Err. It replaces a store that must not be contacted.
type Refusing struct{ Err error }

// Get implements Store.
func (r Refusing) Get(context.Context, string) (Object, error) { return Object{}, r.Err }

// GetIfChanged implements Store.
func (r Refusing) GetIfChanged(context.Context, string, string) (Object, error) {
	return Object{}, r.Err
}

// GetRange implements Store.
func (r Refusing) GetRange(context.Context, string, int64, int64) ([]byte, error) { return nil, r.Err }

// Put implements Store.
func (r Refusing) Put(context.Context, string, []byte, Condition) (string, error) { return "", r.Err }

// Upload implements Store.
func (r Refusing) Upload(context.Context, string) (Upload, error) { return nil, r.Err }

// List implements Store.
func (r Refusing) List(context.Context, string) ([]Entry, error) { return nil, r.Err }

// Delete implements Store.
func (r Refusing) Delete(context.Context, string) error { return r.Err }

// Unfinished implements Store.
func (r Refusing) Unfinished(context.Context, string) ([]Unfinished, error) { return nil, r.Err }

// Discard implements Store.
func (r Refusing) Discard(context.Context, Unfinished) error { return r.Err }

// Deleted implements Keeper.
func (r Refusing) Deleted(context.Context, string) ([]Deleted, error) { return nil, r.Err }

// Undelete implements Keeper.
func (r Refusing) Undelete(context.Context, Deleted) error { return r.Err }
