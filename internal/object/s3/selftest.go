package s3

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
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

// SelfTest tests the operations that failoverd needs to publish its topology document, above all conditional writes. It uses keys that
// start with prefix (empty or ending in a slash), and removes what it wrote. If the store misbehaves, the error wraps ErrUnsafe and
// explains the fault and its risk. If a call fails, its error is returned, with any missing permission.
func SelfTest(ctx context.Context, store object.Store, prefix string) error {
	return selfTest(ctx, store, prefix, publishingSteps...)
}

// SelfTestPromptly is SelfTest with a time limit for each step. A limit for the whole test that ends a silent store soon would be too short
// for one that takes one write a second.
func SelfTestPromptly(ctx context.Context, store object.Store, prefix string, limit time.Duration) error {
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

// SelfTestBackups tests a store below prefix for what backups need: the conditional writes of SelfTest, multipart uploads, and Object Lock
// if it is configured.
func SelfTestBackups(ctx context.Context, store object.Store, prefix string) error {
	return selfTest(ctx, store, prefix, slices.Concat(publishingSteps, []selfTestStep{testAbort, testParts, testLock})...)
}

// selfTest runs the steps in order on one random key below prefix, stops at the first error, and deletes the test objects.
func selfTest(ctx context.Context, store object.Store, prefix string, steps ...selfTestStep) error {
	key := prefix + "selftest-" + randomName()
	defer func() {
		cleanup, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
		defer cancel()
		for _, key := range []string{key, key + partsSuffix} {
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

// withHint adds advice to a store's error: the missing permission after AccessDenied, or that the store is unsupported after HTTP
// 501.
func withHint(permission string, err error) error {
	switch {
	case hasCode(err, "AccessDenied"):
		return fmt.Errorf("%w; the permission %s is missing%s", err, missingPermission(permission, err), encryptionHint(permission, err))
	case hasStatus(err, http.StatusNotImplemented):
		return fmt.Errorf("%w; this store cannot be used: see docs/object-stores.md", err)
	}
	return err
}

// encryptionHint names the other reason for which S3 denies a write. Its answer does not tell the two apart.
func encryptionHint(action string, err error) string {
	if missingPermission(action, err) != "s3:PutObject" {
		return ""
	}
	return ", or the bucket's policy demands an encryption that sse and kmsKey in the store's URL must name"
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
	return fmt.Errorf("read an object that is not there: %w", withHint("s3:ListBucket", err))
}

// testList checks that a listing shows the object that was just written at key.
func testList(ctx context.Context, store object.Store, key string) error {
	entries, err := store.List(ctx, key)
	if err != nil {
		return withHint("s3:ListBucket", err)
	}
	if len(entries) != 1 || entries[0].Key != key {
		return fmt.Errorf("the store does not list %s, which was just written", key)
	}
	return nil
}

// testDelete deletes the object key as part of the store's self-test. An error hints at the S3 permission that is needed.
func testDelete(ctx context.Context, store object.Store, key string) error {
	return withHint("s3:DeleteObject", store.Delete(ctx, key))
}

// partsSuffix ends the key of the object that tests multipart uploads.
const partsSuffix = "-parts"

// testAbort begins a multipart upload, lists it and aborts it.
func testAbort(ctx context.Context, store object.Store, key string) error {
	u, err := store.Upload(ctx, key+partsSuffix)
	if err != nil {
		return withHint("s3:PutObject", err)
	}
	if err := u.Write(ctx, make([]byte, partBytes+1)); err != nil {
		return errors.Join(withHint("s3:PutObject", err), u.Abort(ctx))
	}
	if _, err := store.Unfinished(ctx, key+partsSuffix); err != nil {
		return errors.Join(withHint("s3:ListBucketMultipartUploads", err), u.Abort(ctx))
	}
	return withHint("s3:AbortMultipartUpload", u.Abort(ctx))
}

// testParts uploads just more than fits in one part, and reads back where the parts meet.
func testParts(ctx context.Context, store object.Store, key string) error {
	const seam = "end of one, start of two"
	const at = partBytes - len(seam)/2
	key += partsSuffix
	u, err := store.Upload(ctx, key)
	if err != nil {
		return withHint("s3:PutObject", err)
	}
	if err = u.Write(ctx, append(make([]byte, at, at+len(seam)), seam...)); err == nil {
		err = u.Commit(ctx, object.IfAbsent)
	}
	if err != nil {
		return errors.Join(withHint("s3:PutObject", err), u.Abort(ctx))
	}
	return testRange(ctx, store, key, int64(at), seam)
}

// testRange reads a piece of an object, as a restore does.
func testRange(ctx context.Context, store object.Store, key string, offset int64, want string) error {
	got, err := store.GetRange(ctx, key, offset, int64(len(want)))
	if err != nil {
		return withHint("s3:GetObject", err)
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
			return fmt.Errorf("create an object (If-None-Match: *): %w", withHint("s3:PutObject", err))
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
		return fmt.Errorf("read an object just written: %w", withHint("s3:GetObject", err))
	}
	if o.ETag == "" {
		return unsafeStoreError("an object has no ETag", "a write could not name the version it replaces")
	}
	if _, err = store.Put(ctx, key, []byte("third"), object.IfMatch(o.ETag)); err != nil && !errors.Is(err, object.ErrConflict) {
		return fmt.Errorf("replace an object (If-Match): %w", withHint("s3:PutObject", err))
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
		case isThrottled(err) && throttled < raceWriters-1: // it lost, unless all were turned away and there was no race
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

func randomName() string {
	random := make([]byte, 8)
	_, _ = rand.Read(random) // documented never to fail
	return hex.EncodeToString(random)
}
