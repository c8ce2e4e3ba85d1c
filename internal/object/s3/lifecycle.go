package s3

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/failoverd/failoverd/internal/object"
)

// noncurrentDays is the minimum number of days for which the suggested lifecycle rules keep deleted backups recoverable.
const noncurrentDays = 7

// besideBackups lists what else must stay readable. A pattern is a key, or a prefix and "*".
var besideBackups = []struct{ pattern, holds string }{
	{publishedConfig, "where web servers find the master"},
	{publishedProducts, "where web servers find the master"},
	{object.ErrantPrefix + "*", "the only copy of saved transactions"},
}

// lifecycleRules returns the rules that a versioned bucket needs, as JSON for PutBucketLifecycleConfiguration. Without them, overwritten
// and pruned objects stay for ever, and S3 throttles a key with millions of versions (Amazon S3 user guide, "Troubleshoot versioning").
func (b *bucket) lifecycleRules() string {
	return fmt.Sprintf(`{"Rules": [{"ID": %q, "Status": "Enabled", "Filter": {"Prefix": %q},
  "NoncurrentVersionExpiration": {"NoncurrentDays": %d}, "Expiration": {"ExpiredObjectDeleteMarker": true}}]}`,
		strings.TrimSuffix("failoverd-"+b.prefix, "/"), b.prefix, max(noncurrentDays, b.lock.Days))
}

// probeLifecycle tests whether the bucket has the lifecycle rules that it needs, and none that harms. It sets e.LifecycleRules and e.Harm.
func (e *Examination) probeLifecycle(ctx context.Context, b *bucket) Finding {
	ctx, cancel := context.WithTimeout(ctx, b.timeout)
	defer cancel()
	var found lifecycleCoverage
	out, err := b.client.GetBucketLifecycleConfiguration(ctx, &s3.GetBucketLifecycleConfigurationInput{Bucket: &b.name})
	if err == nil {
		found = coverageOf(out.Rules, b.prefix)
	}
	needed := e.Versions.Answer != No
	if needed && !(found.versions && found.markers) {
		e.LifecycleRules = b.lifecycleRules()
	}
	const unread = "a rule may delete or archive the backups: "
	switch e.Harm = strings.Join(found.harm, "; "); {
	case e.Harm != "":
		return Finding{No, strings.Join(append(found.harm, found.warnings...), "; ")}
	case isDenied(err):
		return Finding{Unknown, unread + "check once with keys that have s3:GetLifecycleConfiguration, which no role needs"}
	case err != nil && !hasCode(err, "NoSuchLifecycleConfiguration"):
		return Finding{Unknown, unread + b.mapError(ctx, "ask for the lifecycle rules", err).Error()}
	case found.doubt != "":
		return Finding{Unknown, strings.Join(append(found.warnings, found.doubt), "; ")}
	case len(found.warnings) > 0:
		return Finding{No, strings.Join(found.warnings, "; ")}
	case !needed:
		return Finding{No, "none is needed without versions"}
	case e.LifecycleRules != "" && e.Versions.Answer == Unknown:
		return Finding{Unknown, "one is missing if the bucket keeps versions"}
	case !found.versions:
		return Finding{No, "old versions are kept for ever, so pruning frees nothing"}
	case !found.markers:
		return Finding{No, "delete markers are kept for ever, and slow down listings"}
	}
	return Finding{Answer: Yes}
}

// lifecycleCoverage says what a bucket's lifecycle rules expire below a prefix.
type lifecycleCoverage struct {
	// versions and markers are true if the rules expire all noncurrent versions and all delete markers, respectively.
	versions, markers bool
	// harm describes each rule that deletes or archives current objects of the backups.
	harm []string
	// doubt describes a rule that moves them to a storage class of which it is not known whether it can be read.
	doubt string
	// warnings describes each rule that spares the backups, and deletes or may archive something of besideBackups.
	warnings []string
}

// coverageOf returns what the enabled lifecycle rules expire below prefix, the store's key prefix.
func coverageOf(rules []types.LifecycleRule, prefix string) (c lifecycleCoverage) {
	for _, rule := range rules {
		if rule.Status != types.ExpirationStatusEnabled {
			continue
		}
		below, tagged, sized := scopeOf(rule)
		expiry := cmp.Or(rule.Expiration, &types.LifecycleExpiration{})
		if tagged { // failoverd tags nothing
			continue
		}
		if reaches(below, prefix+object.BackupsPrefix+"*") {
			c.judge(rule)
		} else {
			c.judgeBesideBackups(rule, below, prefix)
		}
		if strings.HasPrefix(prefix, below) && !sized {
			c.versions = c.versions || rule.NoncurrentVersionExpiration != nil
			c.markers = c.markers || aws.ToBool(expiry.ExpiredObjectDeleteMarker)
		}
	}
	return c
}

// readableAtOnce says of Amazon's storage classes whether a GET works without a restore before it (Amazon S3 user guide, "Working with
// archived objects"). Other stores let their operator name the classes.
var readableAtOnce = map[types.TransitionStorageClass]bool{"STANDARD": true, "STANDARD_IA": true, "ONEZONE_IA": true,
	"INTELLIGENT_TIERING": true, "GLACIER_IR": true, "GLACIER": false, "DEEP_ARCHIVE": false}

// judge records what a rule that covers backups does to their current objects.
func (c *lifecycleCoverage) judge(rule types.LifecycleRule) {
	name := fmt.Sprintf("the rule %q", aws.ToString(rule.ID))
	if expiresCurrent(rule) {
		c.harm = append(c.harm, name+" deletes backups by their age, also what newer snapshots refer to: remove it")
	}
	for _, move := range rule.Transitions {
		switch readable, known := readableAtOnce[move.StorageClass]; {
		case !known:
			c.doubt = fmt.Sprintf("%s moves backups to %q: make sure that objects of that class can be read at once", name, move.StorageClass)
		case !readable:
			c.harm = append(c.harm, fmt.Sprintf("%s moves backups to %s, from where no restore can read them: remove it", name, move.StorageClass))
		}
	}
}

// judgeBesideBackups records what a rule for the keys that begin with below does to the other objects of the store at prefix.
func (c *lifecycleCoverage) judgeBesideBackups(rule types.LifecycleRule, below, prefix string) {
	does := "deletes"
	if !expiresCurrent(rule) {
		if !slices.ContainsFunc(rule.Transitions, func(move types.Transition) bool { return !readableAtOnce[move.StorageClass] }) {
			return
		}
		does = "may archive"
	}
	for _, kept := range besideBackups {
		if reaches(below, prefix+kept.pattern) {
			c.warnings = append(c.warnings, fmt.Sprintf("the rule %q %s %s, %s: remove it", aws.ToString(rule.ID), does, kept.pattern, kept.holds))
		}
	}
}

func expiresCurrent(rule types.LifecycleRule) bool {
	return rule.Expiration != nil && (aws.ToInt32(rule.Expiration.Days) > 0 || rule.Expiration.Date != nil)
}

// reaches reports whether a rule for the keys that begin with below applies to any key of pattern.
func reaches(below, pattern string) bool {
	start, many := strings.CutSuffix(pattern, "*")
	return strings.HasPrefix(start, below) || many && strings.HasPrefix(below, start)
}

// scopeOf returns the prefix of a rule, and whether it is only for objects with some tag or size.
func scopeOf(rule types.LifecycleRule) (prefix string, tagged, sized bool) {
	f := cmp.Or(rule.Filter, &types.LifecycleRuleFilter{})
	and := cmp.Or(f.And, &types.LifecycleRuleAndOperator{})
	//lint:ignore SA1019 rules of the older form have their prefix there
	prefix = cmp.Or(aws.ToString(f.Prefix), aws.ToString(and.Prefix), aws.ToString(rule.Prefix))
	for _, size := range []*int64{f.ObjectSizeGreaterThan, f.ObjectSizeLessThan, and.ObjectSizeGreaterThan, and.ObjectSizeLessThan} {
		sized = sized || aws.ToInt64(size) > 0
	}
	return prefix, f.Tag != nil && aws.ToString(f.Tag.Key) != "" || len(and.Tags) > 0, sized
}
