package s3

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"regexp"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go"

	"github.com/failoverd/failoverd/internal/object"
)

// Examination is the result of Examine: the features that a store supports, and the permissions that the credentials have.
type Examination struct {
	// Unusable is why nothing else was tried, nil when the store answers.
	Unusable error
	// Conditions, List, Delete, Ranges and Parts say whether these work. Versions, Lock and Lifecycle say whether the bucket keeps
	// versions, can lock objects, and has the lifecycle rules that it needs.
	Conditions, List, Delete, Ranges, Parts, Versions, Lock, Lifecycle Finding
	// LifecycleRules are those that the bucket lacks or may lack, as JSON; empty when there are none.
	LifecycleRules string
	// lacks has what is missing for each action that the store refused: that permission, or one for the bucket's key.
	lacks map[string]string
	// broken are the actions that failed for another reason.
	broken map[string]bool
	// head is what is missing to read the published config, if anything is.
	head string
}

// Finding says whether a store supports one feature, and if not, why.
type Finding struct {
	Answer Answer `json:"answer"`
	Why    string `json:"why,omitempty"` // of another answer than Yes
}

// Answer is Yes, No or Unknown.
type Answer string

// The answers. Unknown is what these credentials cannot find out.
const (
	Yes     Answer = "yes"
	No      Answer = "no"
	Unknown Answer = "unknown"
)

// examinedPrefix is where Examine writes: the watchers' policy lets them remove objects there alone.
const examinedPrefix = "selftest/check-"

// Examine tests the features and permissions that each Role needs from a store. It writes only below selftest/, and removes what it wrote,
// including versions if it may. With options.Lock it locks one small object for a minute, which stays.
func Examine(ctx context.Context, rawURL string, options Options) Examination {
	l, err := parse(rawURL)
	if err == nil && l.dir != "" {
		_, err = os.Stat(l.dir) // Open would make it
	}
	if err != nil {
		return Examination{Unusable: err}
	}
	options.Persist = -1 // a part that fails must leave time for the other questions
	store, err := Open(ctx, rawURL, options)
	if err != nil {
		return Examination{Unusable: err}
	}
	e := Examination{lacks: map[string]string{}, broken: map[string]bool{}}
	if _, err = store.Get(ctx, publishedConfig); isDenied(err) {
		e.head = lacking("s3:GetObject", err)
	} else if err != nil && !errors.Is(err, object.ErrNotFound) {
		return Examination{Unusable: err}
	}
	key := examinedPrefix + randomName()
	b, isBucket := store.(*bucket)
	if isBucket {
		store = b.withLock(Lock{})
	}
	e.writes(ctx, store, key)
	_, err = store.List(ctx, key)
	e.List = e.finding("s3:ListBucket", err)
	if !isBucket {
		none := Finding{No, "a directory has none"}
		e.Versions, e.Lock, e.Lifecycle = none, none, none
		e.Delete = e.finding("s3:DeleteObject", store.Delete(ctx, key))
		return e
	}
	e.uploads(ctx, b.withLock(Lock{}), key)
	e.Versions = e.versions(ctx, b, key)
	e.Delete = e.finding("s3:DeleteObject", store.Delete(ctx, key))
	e.removeVersions(ctx, b, key)
	e.Lock = e.lock(ctx, b, key)
	e.Lifecycle = e.lifecycle(ctx, b)
	return e
}

// Missing returns the permissions and store features that a role needs and lacks. locks says that objectLock is configured.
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
		case p.Below == publishedConfig && e.head == p.Action:
			out = append(out, p.Action+" (or nothing is published yet)")
		case p.Below == publishedConfig && e.head != "":
			out = append(out, e.head)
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
	if role.Name == "undelete" && e.Versions.Answer == No {
		out = append(out, "a bucket with versions")
	}
	if locks && role.Name == "dump" && e.Lock.Answer == No {
		out = append(out, "a bucket with object lock")
	}
	return out
}

// writes tests writes, reads, conditions, ranges and multipart uploads. It leaves a test object at key.
func (e *Examination) writes(ctx context.Context, store object.Store, key string) {
	untried := func(why string) {
		e.Conditions, e.Ranges, e.Parts = Finding{Unknown, why}, Finding{Unknown, "it was not tried"}, Finding{Unknown, "it was not tried"}
	}
	if _, err := store.Put(ctx, key, []byte("first"), object.Always); e.refused("s3:PutObject", err) {
		e.lacks["s3:GetObject"] = e.head // all that can be tried without a test object
		untried(denial("s3:PutObject", err))
		return
	} else if err != nil {
		untried(err.Error())
		return
	}
	if _, err := store.Get(ctx, key); e.refused("s3:GetObject", err) {
		untried(denial("s3:GetObject", err))
		return
	}
	e.Conditions = outcome(testConditions(ctx, store, key+conditionsSuffix))
	e.Ranges = outcome(testRange(ctx, store, key, 1, "irs"))
	e.Parts = outcome(testParts(ctx, store, key))
	for _, suffix := range []string{conditionsSuffix, partsSuffix} {
		_ = store.Delete(ctx, key+suffix) // whether that is allowed is asked later
	}
}

const conditionsSuffix = "-conditions"

// testConditions tries the writes that publishing relies on.
func testConditions(ctx context.Context, store object.Store, key string) error {
	for _, test := range []func(context.Context, object.Store, string) error{testCreate, testReplace, testRace} {
		if err := test(ctx, store, key); err != nil {
			return err
		}
	}
	return nil
}

// outcome turns a test's error into a Finding: Yes for nil, Unknown if the store is unavailable, and otherwise No.
func outcome(err error) Finding {
	switch {
	case err == nil:
		return Finding{Answer: Yes}
	case errors.Is(err, object.ErrUnavailable):
		return Finding{Unknown, err.Error()}
	}
	return Finding{No, err.Error()}
}

// uploads tests the permissions to list and abort multipart uploads.
func (e *Examination) uploads(ctx context.Context, b *bucket, key string) {
	_, err := b.Unfinished(ctx, key)
	e.finding("s3:ListBucketMultipartUploads", err)
	u := &bucketUpload{b: b, key: key, md5: b.dialect.md5Parts.Load()}
	if err := u.begin(ctx); err != nil {
		return // it was tried with the parts
	}
	e.finding("s3:AbortMultipartUpload", b.Discard(ctx, object.Unfinished{Key: key, ID: u.id}))
}

// versions tests whether the bucket has versioning, and whether an old version may be read.
func (e *Examination) versions(ctx context.Context, b *bucket, key string) Finding {
	ids, err := b.versionsOf(ctx, key)
	if e.refused("s3:ListBucketVersions", err) {
		head, headErr := b.head(ctx, key)
		if headErr != nil {
			return Finding{Unknown, denial("s3:ListBucketVersions", err)}
		}
		return versioning(aws.ToString(head.VersionId))
	}
	if err != nil {
		return outcome(err)
	}
	if len(ids) == 0 {
		return Finding{Unknown, "nothing could be written to try it"}
	}
	_, err = b.read(ctx, &s3.GetObjectInput{Bucket: &b.name, Key: aws.String(b.prefix + key), VersionId: &ids[0]}, "get a version of "+key)
	e.refused("s3:GetObjectVersion", err)
	return versioning(ids[0])
}

// versioning tells from a new object's version ID whether its bucket has versioning.
func versioning(id string) Finding {
	if !isVersion(id) {
		return Finding{No, "the bucket keeps no versions"}
	}
	return Finding{Answer: Yes}
}

// versionsOf returns the IDs of all versions and delete markers of one key.
func (b *bucket) versionsOf(ctx context.Context, key string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, b.timeout)
	defer cancel()
	page, err := b.client.ListObjectVersions(ctx, &s3.ListObjectVersionsInput{Bucket: &b.name, Prefix: aws.String(b.prefix + key)})
	if err != nil {
		return nil, b.failed(ctx, "list the versions of "+key, err)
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

// removeVersions removes what a bucket with versions keeps of the test objects.
func (e *Examination) removeVersions(ctx context.Context, b *bucket, key string) {
	for _, key := range []string{key, key + conditionsSuffix, key + partsSuffix} {
		ids, err := b.versionsOf(ctx, key)
		if err != nil {
			return // it may not be listed, which was told
		}
		for _, id := range ids {
			if e.refused("s3:DeleteObjectVersion", b.removeVersion(ctx, key, id)) {
				return
			}
		}
	}
}

// refused reports whether err is an access denial, and if so records the permission as missing.
func (e *Examination) refused(permission string, err error) bool {
	if !isDenied(err) {
		return false
	}
	e.lacks[permission] = lacking(permission, err)
	return true
}

// finding records the result of a call that needs permission, and returns it as a Finding.
func (e *Examination) finding(permission string, err error) Finding {
	switch {
	case err == nil:
		return Finding{Answer: Yes}
	case e.refused(permission, err):
		return Finding{No, denial(permission, err)}
	}
	e.broken[permission] = true
	return Finding{No, err.Error()}
}

// kmsAction finds an action of the Key Management Service in a refusal. S3 passes on a refusal of the bucket's key as its own
// AccessDenied, and only the message tells them apart.
var kmsAction = regexp.MustCompile(`\bkms:[A-Z][A-Za-z]+`)

// lacking returns the permission that an access denial asks for: the KMS action in its message, or else action.
func lacking(action string, err error) string {
	return cmp.Or(kmsAction.FindString(err.Error()), action)
}

// denial returns a text with the missing permission and the store's response.
func denial(action string, err error) string {
	if said, is := errors.AsType[*refusal](err); is {
		return lacking(action, err) + " is missing (" + said.text + ")"
	}
	return action + " is missing"
}

// isDenied reports whether err is S3's AccessDenied or a file permission error.
func isDenied(err error) bool {
	return hasCode(err, "AccessDenied") || errors.Is(err, fs.ErrPermission)
}

// hasCode says whether the error is an answer with this error code of S3.
func hasCode(err error, code string) bool {
	api, is := errors.AsType[smithy.APIError](err)
	return is && api.ErrorCode() == code
}
