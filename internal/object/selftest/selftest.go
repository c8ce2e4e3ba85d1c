// Package selftest tries at a store what failoverd relies on, above all conditional writes. It must not leave an object behind.
package selftest

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/object"
)

// ErrUnsafe says that the store does not enforce conditional writes, so two failoverd nodes could overwrite each other's published
// topology. It is a reason to refuse to start; object.ErrUnavailable is not.
var ErrUnsafe = errors.New("object store is not safe to publish to")

// raceWriters is how many writers the self test lets race for one object.
const raceWriters = 4

// Publishing tests the operations that failoverd needs to publish its topology document, above all conditional writes. It uses keys that
// start with prefix (empty or ending in a slash), and removes what it wrote. If the store misbehaves, the error wraps ErrUnsafe and
// explains the fault and its risk. If a call fails, its error is returned, with any missing permission.
func Publishing(ctx context.Context, store object.Store, prefix string) error {
	return selfTest(ctx, store, prefix, publishingSteps...)
}

// Promptly is Publishing with a time limit for each step. A limit for the whole test that ends a silent store soon would be too short
// for one that takes one write a second.
func Promptly(ctx context.Context, store object.Store, prefix string, limit time.Duration) error {
	var steps []selfTestStep
	for _, step := range publishingSteps {
		steps = append(steps, func(ctx context.Context, store object.Store, key string) error {
			ctx, cancel := context.WithTimeout(ctx, limit)
			defer cancel()
			return step(ctx, store, key)
		})
	}
	return selfTest(ctx, store, prefix, steps...)
}

// selfTestStep tests one thing on the object key, which the steps before it have left.
type selfTestStep func(ctx context.Context, store object.Store, key string) error

var publishingSteps = []selfTestStep{testCreate, testReplace, testRace, testMissing, testList, testDelete}

// Backups tests a store below prefix for what backups need: the conditional writes of Publishing, multipart uploads, and Object Lock
// if it is configured.
func Backups(ctx context.Context, store object.Store, prefix string) error {
	return selfTest(ctx, store, prefix, slices.Concat(publishingSteps, []selfTestStep{testAbort, Parts, testLock})...)
}

// selfTest runs the steps in order on one random key below prefix, stops at the first error, and deletes the test objects.
func selfTest(ctx context.Context, store object.Store, prefix string, steps ...selfTestStep) error {
	key := prefix + "selftest-" + strings.ToLower(rand.Text()[:16])
	defer func() {
		cleanup, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
		defer cancel()
		for _, key := range []string{key, key + PartsSuffix} {
			_ = store.Delete(cleanup, key) // a leftover does no harm, and the verdict stands
		}
	}()
	for _, step := range steps {
		if err := step(ctx, store, key); err != nil {
			return fmt.Errorf("self test of the object store: %w", err)
		}
	}
	return nil
}

// testMissing checks that a missing object is reported as not found, which S3 does only for accounts that may list. It runs after reads are
// known to work.
func testMissing(ctx context.Context, store object.Store, key string) error {
	_, err := store.Get(ctx, key+"-missing")
	switch {
	case errors.Is(err, object.ErrNotFound):
		return nil
	case err == nil:
		return unsafeStoreError("an object that was never written is there", "nothing that it says can be relied on")
	}
	return fmt.Errorf("read an object that is not there: %w", WithHint("s3:ListBucket", err))
}

// testList checks that a listing shows the object that was just written at key.
func testList(ctx context.Context, store object.Store, key string) error {
	entries, err := store.List(ctx, key)
	if err != nil {
		return WithHint("s3:ListBucket", err)
	}
	if len(entries) != 1 || entries[0].Key != key {
		return fmt.Errorf("the store does not list %s, which was just written", key)
	}
	return nil
}

// testDelete deletes the object key as part of the store's self-test. An error hints at the S3 permission that is needed.
func testDelete(ctx context.Context, store object.Store, key string) error {
	return WithHint("s3:DeleteObject", store.Delete(ctx, key))
}

// PartsSuffix ends the key of the object that tests multipart uploads.
const PartsSuffix = "-parts"

// testAbort begins a multipart upload, lists it and aborts it.
func testAbort(ctx context.Context, store object.Store, key string) error {
	u, err := store.Upload(ctx, key+PartsSuffix)
	if err != nil {
		return WithHint("s3:PutObject", err)
	}
	if err := u.Write(ctx, make([]byte, object.PartBytes+1)); err != nil {
		return errors.Join(WithHint("s3:PutObject", err), u.Abort(ctx))
	}
	if _, err := store.Unfinished(ctx, key+PartsSuffix); err != nil {
		return errors.Join(WithHint("s3:ListBucketMultipartUploads", err), u.Abort(ctx))
	}
	return WithHint("s3:AbortMultipartUpload", u.Abort(ctx))
}

// Parts uploads just more than fits in one part, and reads back where the parts meet.
func Parts(ctx context.Context, store object.Store, key string) error {
	const seam = "end of one, start of two"
	const at = object.PartBytes - len(seam)/2
	key += PartsSuffix
	u, err := store.Upload(ctx, key)
	if err != nil {
		return WithHint("s3:PutObject", err)
	}
	if err = u.Write(ctx, append(make([]byte, at, at+len(seam)), seam...)); err == nil {
		err = u.Commit(ctx, object.IfAbsent)
	}
	if err != nil {
		return errors.Join(WithHint("s3:PutObject", err), u.Abort(ctx))
	}
	return Range(ctx, store, key, int64(at), seam)
}

// Range reads a piece of an object, as a restore does.
func Range(ctx context.Context, store object.Store, key string, offset int64, want string) error {
	got, err := store.GetRange(ctx, key, offset, int64(len(want)))
	if err != nil {
		return WithHint("s3:GetObject", err)
	}
	if string(got) != want {
		return fmt.Errorf("bytes %d to %d of %s are not those that were written", offset, offset+int64(len(want)), key)
	}
	return nil
}

// testCreate checks that If-None-Match creates an object and never overwrites one.
func testCreate(ctx context.Context, store object.Store, key string) error {
	first := []byte("first")
	if _, err := store.Put(ctx, key, first, object.IfAbsent); err != nil {
		// A conflict can be the echo of our own write whose reply was lost.
		o, readErr := store.Get(ctx, key)
		if !errors.Is(err, object.ErrConflict) || readErr != nil || string(o.Body) != string(first) {
			return fmt.Errorf("create an object (If-None-Match: *): %w", WithHint("s3:PutObject", err))
		}
	}
	_, err := store.Put(ctx, key, []byte("second"), object.IfAbsent)
	return expectConflict(err, "a create (If-None-Match: *) overwrote an existing object",
		"two watchers could each publish a first config, and history could be rewritten")
}

// testReplace checks that If-Match accepts the current ETag and refuses an old one.
func testReplace(ctx context.Context, store object.Store, key string) error {
	o, err := store.Get(ctx, key)
	if err != nil {
		return fmt.Errorf("read an object just written: %w", WithHint("s3:GetObject", err))
	}
	if o.ETag == "" {
		return unsafeStoreError("an object has no ETag", "a write could not name the version it replaces")
	}
	if _, err = store.Put(ctx, key, []byte("third"), object.IfMatch(o.ETag)); err != nil && !errors.Is(err, object.ErrConflict) {
		return fmt.Errorf("replace an object (If-Match): %w", WithHint("s3:PutObject", err))
	}
	after, readErr := store.Get(ctx, key)
	if readErr != nil {
		return fmt.Errorf("read an object just replaced: %w", readErr)
	}
	if string(after.Body) != "third" {
		if err != nil {
			return unsafeStoreError("a replace (If-Match) with the present ETag was refused", "no config could ever be published")
		}
		return unsafeStoreError("a read after a write returned older content", "a leader could miss a newer leader's config")
	}
	_, err = store.Put(ctx, key, []byte("fourth"), object.IfMatch(o.ETag))
	return expectConflict(err, "a replace (If-Match) with an old ETag overwrote newer content",
		"a leader that lost its office could send clients back to the old master")
}

// testRace checks that at most one of several concurrent If-Match writes succeeds.
func testRace(ctx context.Context, store object.Store, key string) error {
	o, err := store.Get(ctx, key)
	if err != nil {
		return fmt.Errorf("read before the race: %w", err)
	}
	errs := make([]error, raceWriters)
	var wg sync.WaitGroup
	for i := range raceWriters {
		wg.Go(func() {
			_, errs[i] = store.Put(ctx, key, fmt.Appendf(nil, "racer %d", i), object.IfMatch(o.ETag))
		})
	}
	wg.Wait()
	won, throttled := 0, 0
	for _, err := range errs {
		switch {
		case err == nil:
			won++
		case errors.Is(err, object.ErrThrottled) && throttled < raceWriters-1: // it lost, unless all were turned away and there was no race
			throttled++
		case !errors.Is(err, object.ErrConflict):
			return fmt.Errorf("replace an object in a race: %w", err)
		}
	}
	if won > 1 {
		return unsafeStoreError(fmt.Sprintf("%d of %d concurrent replaces of one version succeeded", won, raceWriters),
			"one of two leaders' configs would be lost unnoticed")
	}
	return nil
}

// expectConflict returns nil if err is object.ErrConflict, and ErrUnsafe if the write succeeded. wrong describes that fault of the store,
// and risk its consequence.
func expectConflict(err error, wrong, risk string) error {
	if err == nil {
		return unsafeStoreError(wrong, risk)
	}
	if !errors.Is(err, object.ErrConflict) {
		return fmt.Errorf("a write that must be refused: %w", err)
	}
	return nil
}

// unsafeStoreError wraps ErrUnsafe with what the store did wrong, and the risk that follows.
func unsafeStoreError(wrong, risk string) error {
	return fmt.Errorf("%w: %s; %s", ErrUnsafe, wrong, strings.TrimSpace(risk))
}

// WithHint adds a store's advice to its error. action is S3's name for what was tried. Other stores name the missing role by themselves.
func WithHint(action string, err error) error {
	var advice interface{ Hint(action string) string }
	if errors.As(err, &advice) && advice.Hint(action) != "" {
		return fmt.Errorf("%w; %s", err, advice.Hint(action))
	}
	return err
}

// testLock lets a store that locks objects test that.
func testLock(ctx context.Context, store object.Store, key string) error {
	if locking, is := store.(interface {
		CheckLock(context.Context, string) error
	}); is {
		return locking.CheckLock(ctx, key)
	}
	return nil
}

// Conditions tests the conditional writes (If-None-Match, If-Match) that failoverd needs to publish its topology document.
func Conditions(ctx context.Context, store object.Store, key string) error {
	for _, test := range []func(context.Context, object.Store, string) error{testCreate, testReplace, testRace} {
		if err := test(ctx, store, key); err != nil {
			return err
		}
	}
	return nil
}
