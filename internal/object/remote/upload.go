package remote

import (
	"cmp"
	"context"
	"fmt"

	"github.com/failoverd/failoverd/internal/object"
)

// Parts is an upload at a Service. Each call may be repeated.
type Parts interface {
	// Send stores object.PartBytes at the offset.
	Send(ctx context.Context, offset int64, part []byte) error
	// Finish stores the last part, which is not empty, and makes the object visible if cond holds.
	Finish(ctx context.Context, offset int64, part []byte, cond object.Condition) error
}

// Upload implements object.Store.
func (s *Store) Upload(ctx context.Context, key string) (object.Upload, error) {
	if err := cmp.Or(object.CheckKey(key), ctx.Err()); err != nil {
		return nil, err
	}
	return &upload{store: s, key: key}, nil
}

// Unfinished returns nothing. Google and Azure remove an unfinished upload after a week by themselves.
func (s *Store) Unfinished(ctx context.Context, _ string) ([]object.Unfinished, error) {
	return nil, ctx.Err()
}

// Discard has nothing to do: see Unfinished.
func (s *Store) Discard(ctx context.Context, _ object.Unfinished) error { return ctx.Err() }

type upload struct {
	store  *Store
	key    string
	parts  Parts // nil while all fits into one
	sent   int64
	buffer []byte
	ended  error // why nothing more can be written
}

var errEnded = fmt.Errorf("the upload has ended: %w", object.ErrConflict)

func (u *upload) Write(ctx context.Context, p []byte) error {
	for u.ended = cmp.Or(u.ended, ctx.Err()); u.ended == nil && len(p) > 0; {
		if len(u.buffer) == object.PartBytes {
			u.ended = u.sendBuffer(ctx)
		}
		n := min(len(p), object.PartBytes-len(u.buffer))
		u.buffer, p = append(u.buffer, p[:n]...), p[n:]
	}
	return u.ended
}

func (u *upload) sendBuffer(ctx context.Context) error {
	err := u.store.persist(ctx, "upload "+u.key, func(ctx context.Context, allow func(int64)) (err error) {
		if allow(object.PartBytes); u.parts == nil {
			if u.parts, err = u.store.Service.Begin(ctx, u.store.Prefix+u.key); err != nil {
				return err
			}
		}
		return u.parts.Send(ctx, u.sent, u.buffer)
	})
	// The transport may still read the old buffer, for an attempt that has failed.
	u.sent, u.buffer = u.sent+object.PartBytes, make([]byte, 0, object.PartBytes)
	return err
}

func (u *upload) Commit(ctx context.Context, cond object.Condition) error {
	if err := cmp.Or(u.ended, checkCondition(cond)); err != nil {
		return err
	}
	err := u.store.persist(ctx, "upload "+u.key, func(ctx context.Context, allow func(int64)) error {
		if allow(int64(len(u.buffer))); u.parts != nil {
			return u.parts.Finish(ctx, u.sent, u.buffer, cond)
		}
		_, err := u.store.Service.Put(ctx, u.store.Prefix+u.key, u.buffer, cond)
		return err
	})
	if err == nil {
		u.ended, u.buffer = errEnded, nil
	}
	return err
}

func (u *upload) Abort(context.Context) error {
	u.ended, u.buffer = errEnded, nil
	return nil
}
