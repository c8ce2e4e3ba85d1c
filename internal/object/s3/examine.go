package s3

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"io/fs"
	"regexp"
	"slices"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/object/remote"
	"github.com/failoverd/failoverd/internal/object/selftest"
)

// Examination is the result of Examine: the features that a store supports, and the permissions that the credentials have.
type Examination struct {
	// Unusable is the error that prevented all tests, or nil if the store answers.
	Unusable error
	// Conditions, List, Delete, Ranges and Parts say whether conditional writes, listing, deleting, range reads and multipart uploads work.
	// Versions, Lock and Lifecycle say whether the bucket keeps versions, can lock objects, and has the lifecycle rules that it needs.
	Conditions, List, Delete, Ranges, Parts, Versions, Lock, Lifecycle Finding
	// LifecycleRules are the lifecycle rules that the bucket lacks or may lack, as JSON; empty if there are none.
	LifecycleRules string
	// Harm says what a lifecycle rule does to the backups; empty if none is known to destroy or freeze them.
	Harm string
	// lacks maps each S3 action that was denied to the missing permission: the action itself, or a KMS action.
	lacks map[string]string
	// broken are the actions that failed for another reason.
	broken map[string]bool
	// configDenial is the permission that is missing to read config.json, the topology that failoverd publishes, or "".
	configDenial string
}

// Finding says whether a store supports one feature, and if not, why.
type Finding struct {
	Answer Answer `json:"answer"`
	Why    string `json:"why,omitempty"` // set unless Answer is Yes
}

// Answer is Yes, No or Unknown.
type Answer string

// The values of Answer. Unknown means that these credentials cannot find out.
const (
	Yes     Answer = "yes"
	No      Answer = "no"
	Unknown Answer = "unknown"
)

// examinedPrefix is the key prefix of the objects that test a store's features. The IAM policy of failoverd's watchers lets them delete
// only below selftest/.
const examinedPrefix = "selftest/check-"

// Examine tests the features and permissions that each kind of user (Role) needs from a store. It writes only below selftest/, and removes
// what it wrote, including versions if it may. With options.Lock it locks one small object for a minute, which stays.
// Another store than a bucket is judged by what S3's actions do. none says why it has no versions, lock or lifecycle rules.
func Examine(ctx context.Context, store object.Store, none Finding) Examination {
	e := Examination{lacks: map[string]string{}, broken: map[string]bool{}}
	_, err := store.Get(ctx, publishedConfig)
	if isDenied(err) {
		e.configDenial = missingPermission("s3:GetObject", err)
	} else if err != nil && !errors.Is(err, object.ErrNotFound) {
		return Examination{Unusable: err}
	}
	key := examinedPrefix + rand.Text()
	b, isBucket := store.(*bucket)
	if isBucket {
		store = b.withLock(Lock{})
	}
	e.probeWrites(ctx, store, key)
	_, err = store.List(ctx, key)
	e.List = e.recordResult("s3:ListBucket", err)
	if !isBucket {
		if _, vendors := store.(*remote.Store); vendors && e.broken["s3:ListBucket"] {
			_ = store.Delete(ctx, key) // it is unlikely to be there
			return Examination{Unusable: err}
		}
		e.Versions, e.Lock, e.Lifecycle = none, none, none
		e.Delete = e.recordResult("s3:DeleteObject", store.Delete(ctx, key))
		return e
	}
	e.probeUploads(ctx, b.withLock(Lock{}), key)
	e.Versions = e.probeVersions(ctx, b, key)
	e.Delete = e.recordResult("s3:DeleteObject", store.Delete(ctx, key))
	e.removeVersions(ctx, b, key)
	e.Lock = e.probeObjectLock(ctx, b, key)
	e.Lifecycle = e.probeLifecycle(ctx, b)
	return e
}

// Missing returns the permissions and store features that a role needs and lacks. locks is true if backups are configured to use S3 Object
// Lock.
func (e Examination) Missing(role Role, locks bool) []string {
	if e.Unusable != nil {
		return []string{"the store cannot be used"}
	}
	var out []string
	writes := false
	for _, p := range role.Needs {
		writes = writes || p.Action == "s3:PutObject"
		switch {
		case p.Locks && !locks:
		case p.Below == publishedProducts: // without it a web server reads the whole config
		case p.Below == publishedConfig && e.configDenial == p.Action:
			out = append(out, p.Action+" (or nothing is published yet)")
		case p.Below == publishedConfig && e.configDenial != "":
			out = append(out, e.configDenial)
		case p.Below == publishedConfig:
		case e.lacks[p.Action] != "":
			out = append(out, e.lacks[p.Action])
		case e.broken[p.Action]:
			out = append(out, p.Action+" (the request fails)")
		}
	}
	tried := e.lacks["s3:PutObject"] == "" && e.lacks["s3:GetObject"] == ""
	if writes && tried && e.Conditions.Answer != Yes {
		out = append(out, "conditional writes")
	}
	if role.Name == "dump" && tried && e.Parts.Answer != Yes {
		out = append(out, "uploads in parts")
	}
	if role.Name != "watcher" && role.Name != "follower" && e.Ranges.Answer == No {
		out = append(out, "reads of ranges")
	}
	if role.Name != "watcher" && role.Name != "follower" && e.Harm != "" {
		out = append(out, "a bucket whose lifecycle rules leave the backups alone")
	}
	if role.Name == "undelete" && e.Versions.Answer == No {
		out = append(out, "an S3 bucket with versions")
	}
	if locks && role.Name == "dump" && e.Lock.Answer == No {
		out = append(out, "a bucket with object lock")
	}
	return slices.Compact(out)
}

// probeWrites tests writes, reads, conditions, ranges and multipart uploads. It leaves a test object at key.
func (e *Examination) probeWrites(ctx context.Context, store object.Store, key string) {
	untried := func(why string) {
		e.Conditions, e.Ranges, e.Parts = Finding{Unknown, why}, Finding{Unknown, "it was not tried"}, Finding{Unknown, "it was not tried"}
	}
	if _, err := store.Put(ctx, key, []byte("first"), object.Always); e.recordDenial("s3:PutObject", err) {
		e.lacks["s3:GetObject"] = e.configDenial // all that can be tried without a test object
		untried(describeDenial("s3:PutObject", err))
		return
	} else if err != nil {
		untried(err.Error())
		return
	}
	if _, err := store.Get(ctx, key); e.recordDenial("s3:GetObject", err) {
		untried(describeDenial("s3:GetObject", err))
		return
	}
	e.Conditions = findingOf(selftest.Conditions(ctx, store, key+conditionsSuffix))
	e.Ranges = findingOf(selftest.Range(ctx, store, key, 1, "irs"))
	e.Parts = findingOf(selftest.Parts(ctx, store, key))
	for _, suffix := range []string{conditionsSuffix, selftest.PartsSuffix} {
		_ = store.Delete(ctx, key+suffix) // whether that is allowed is asked later
	}
}

// conditionsSuffix ends the key of the object that tests conditional writes.
const conditionsSuffix = "-conditions"

// findingOf turns a test's error into a Finding: Yes for nil, Unknown if the store is unavailable, and otherwise No.
func findingOf(err error) Finding {
	switch {
	case err == nil:
		return Finding{Answer: Yes}
	case errors.Is(err, object.ErrUnavailable):
		return Finding{Unknown, err.Error()}
	}
	return Finding{No, err.Error()}
}

// probeUploads tests the permissions to list and abort multipart uploads.
func (e *Examination) probeUploads(ctx context.Context, b *bucket, key string) {
	_, err := b.Unfinished(ctx, key)
	e.recordResult("s3:ListBucketMultipartUploads", err)
	u := &bucketUpload{b: b, key: key, md5: b.dialect.md5Parts.Load()}
	if err := u.createMultipart(ctx); err != nil {
		return // it was tried with the parts
	}
	e.recordResult("s3:AbortMultipartUpload", b.Discard(ctx, object.Unfinished{Key: key, ID: u.id}))
}

// probeVersions tests whether the bucket has versioning, and whether an old version may be read.
func (e *Examination) probeVersions(ctx context.Context, b *bucket, key string) Finding {
	ids, err := b.listVersionIDs(ctx, key)
	if e.recordDenial("s3:ListBucketVersions", err) {
		head, headErr := b.head(ctx, key)
		if headErr != nil {
			return Finding{Unknown, describeDenial("s3:ListBucketVersions", err)}
		}
		return versioningFinding(aws.ToString(head.VersionId))
	}
	if err != nil {
		return findingOf(err)
	}
	if len(ids) == 0 {
		return Finding{Unknown, "nothing could be written to try it"}
	}
	_, err = b.getWithRetries(ctx, &s3.GetObjectInput{Bucket: &b.name, Key: aws.String(b.prefix + key), VersionId: &ids[0]},
		"get a version of "+key)
	e.recordDenial("s3:GetObjectVersion", err)
	return versioningFinding(ids[0])
}

// versioningFinding tells from a new object's version ID whether its bucket has versioning.
func versioningFinding(id string) Finding {
	if !isVersion(id) {
		return Finding{No, "the bucket keeps no versions"}
	}
	return Finding{Answer: Yes}
}

// listVersionIDs returns the IDs of all versions and delete markers of one key.
func (b *bucket) listVersionIDs(ctx context.Context, key string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, b.timeout)
	defer cancel()
	page, err := b.client.ListObjectVersions(ctx, &s3.ListObjectVersionsInput{Bucket: &b.name, Prefix: aws.String(b.prefix + key)})
	if err != nil {
		return nil, b.mapError(ctx, "list the versions of "+key, err)
	}
	var ids []string
	for _, v := range page.Versions {
		if aws.ToString(v.Key) == b.prefix+key {
			ids = append(ids, aws.ToString(v.VersionId))
		}
	}
	for _, m := range page.DeleteMarkers {
		if aws.ToString(m.Key) == b.prefix+key {
			ids = append(ids, aws.ToString(m.VersionId))
		}
	}
	return ids, nil
}

// removeVersions removes the old versions of the test objects from a versioned bucket.
func (e *Examination) removeVersions(ctx context.Context, b *bucket, key string) {
	for _, key := range []string{key, key + conditionsSuffix, key + selftest.PartsSuffix} {
		ids, err := b.listVersionIDs(ctx, key)
		if err != nil {
			return // it may not be listed, which was told
		}
		for _, id := range ids {
			if e.recordDenial("s3:DeleteObjectVersion", b.removeVersion(ctx, key, id)) {
				return
			}
		}
	}
}

// recordDenial reports whether err is an access denial, and if so records the permission as missing.
func (e *Examination) recordDenial(permission string, err error) bool {
	if !isDenied(err) {
		return false
	}
	e.lacks[permission] = missingPermission(permission, err)
	return true
}

// recordResult records the result of a call that needs permission, and returns it as a Finding.
func (e *Examination) recordResult(permission string, err error) Finding {
	switch {
	case err == nil:
		return Finding{Answer: Yes}
	case e.recordDenial(permission, err):
		return Finding{No, describeDenial(permission, err)}
	}
	e.broken[permission] = true
	return Finding{No, err.Error()}
}

// kmsAction matches a KMS action in an error message. S3 reports a denial for the bucket's encryption key as its own AccessDenied, and only
// the message tells them apart.
var kmsAction = regexp.MustCompile(`\bkms:[A-Z][A-Za-z]+`)

// missingPermission returns the permission that an access denial asks for: the KMS action in its message, or else action.
func missingPermission(action string, err error) string {
	if denied, is := errors.AsType[*object.DeniedError](err); is {
		return denied.Missing
	}
	return cmp.Or(kmsAction.FindString(err.Error()), action)
}

// describeDenial returns a text with the missing permission and the store's response.
func describeDenial(action string, err error) string {
	if said, is := errors.AsType[*responseError](err); is {
		return missingPermission(action, err) + " is missing (" + said.text + ")" + encryptionHint(action, err)
	}
	if denied, is := errors.AsType[*object.DeniedError](err); is {
		return denied.Error()
	}
	return action + " is missing"
}

// isDenied reports whether err is a store's denial or a file permission error.
func isDenied(err error) bool {
	return hasCode(err, "AccessDenied") || errors.Is(err, fs.ErrPermission) || errors.As(err, new(*object.DeniedError))
}

// hasCode says whether the error is an answer with this error code of S3.
func hasCode(err error, code string) bool {
	api, is := errors.AsType[smithy.APIError](err)
	return is && api.ErrorCode() == code
}

// encryptionHint names the other reason for which S3 denies a write. Its answer does not tell the two apart.
func encryptionHint(action string, err error) string {
	if missingPermission(action, err) != "s3:PutObject" {
		return ""
	}
	return ", or the bucket's policy demands an encryption that sse and kmsKey in the store's URL must name"
}
