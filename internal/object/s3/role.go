package s3

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Role is a kind of user of a store, such as a watcher (watcher) or the backup (dump) service, with the least permissions that it needs.
type Role struct {
	// Name is the role's name in commands, and Who is its description in the manual.
	Name, Who string
	Needs     []Permission
}

// Permission is an S3 action and the objects that it applies to.
type Permission struct {
	Action string
	// Below is the path pattern of the objects, relative to the store's prefix. It is empty for an action on the bucket.
	Below string
	// Locks is true if the permission is needed only when backups are configured to use S3 Object Lock.
	Locks bool
}

// The object keys from which web servers read the current MySQL topology: the whole document, or the part for one product.
const (
	publishedConfig   = "config.json"
	publishedProducts = "products/*"
)

// Roles lists all roles in the order of the manual. TestDocumentedPermissionsSufficeForEachRole checks that each works with only these
// permissions.
var Roles = []Role{
	{"watcher", "watcher", slices.Concat(allow("*", "GetObject", "PutObject"), allow("selftest/*", "DeleteObject"), allow("", "ListBucket"))},
	{"follower", "web server", append(allow(publishedConfig, "GetObject"), allow(publishedProducts, "GetObject")...)},
	{"dump", "dump service", slices.Concat(allow("*", "GetObject", "PutObject", "DeleteObject", "AbortMultipartUpload"),
		[]Permission{{Action: "s3:PutObjectRetention", Below: "*", Locks: true}}, allow("", "ListBucket", "ListBucketMultipartUploads"))},
	{"restore", "a person who restores", restoreNeeds},
	{"undelete", "a person who brings back deleted backups", slices.Concat(restoreNeeds,
		allow("*", "PutObject", "DeleteObject", "DeleteObjectVersion", "GetObjectVersion"), allow("", "ListBucketVersions"))},
}

// restoreNeeds are the S3 permissions that a restore needs: to read objects and list the bucket.
var restoreNeeds = append(allow("*", "GetObject"), allow("", "ListBucket")...)

// allow returns a Permission for each S3 action on the objects at below, or on the bucket if below is empty.
func allow(below string, actions ...string) []Permission {
	var out []Permission
	for _, action := range actions {
		out = append(out, Permission{Action: "s3:" + action, Below: below})
	}
	return out
}

// FindRole returns the role with this name.
func FindRole(name string) (Role, error) {
	var names []string
	for _, r := range Roles {
		if r.Name == name {
			return r, nil
		}
		names = append(names, r.Name)
	}
	return Role{}, fmt.Errorf("there is no role %q: choose one of %s", name, strings.Join(names, ", "))
}

// ForProduct limits a backup role to one product. backups is the prefix of that product's backups. config is the object key of its part of
// the published topology, which a web server on the same host reads. All object names can still be listed: with a condition on the prefix,
// S3 would answer 403 for an object that does not exist.
func (r Role) ForProduct(backups, config string) (Role, error) {
	if r.Name == "watcher" || r.Name == "follower" {
		return Role{}, fmt.Errorf("the role %s cannot be limited to a product: dump, restore and undelete can", r.Name)
	}
	var needs []Permission
	for _, p := range r.Needs {
		if p.Below == "" {
			needs = append(needs, p)
			continue
		}
		for _, p.Below = range []string{backups + "*", examinedPrefix + "*", DumpSelfTests + "*"} {
			needs = append(needs, p)
		}
	}
	r.Needs = append(needs, allow(config, "GetObject")...)
	return r, nil
}

// DumpSelfTests is the key prefix of the objects with which backup (dump) services test a store.
const DumpSelfTests = "selftest/dump-"

// policyStatement is a statement of an IAM policy (IAM user guide, "IAM JSON policy element reference").
type policyStatement struct {
	Effect   string
	Action   []string
	Resource string
}

var partitionPattern = regexp.MustCompile(`^aws(-[a-z]+)*$`)

// Policy returns the minimal IAM policy, as JSON, for a role at the store that the URL names. locks is true if backups are configured to
// use S3 Object Lock. partition is the AWS partition of the ARNs; if it is empty, the URL's region tells.
func Policy(role Role, rawURL string, locks bool, partition string) (string, error) {
	l, err := parseURL(rawURL)
	if err != nil {
		return "", err
	}
	if partition = cmp.Or(partition, l.partition()); !partitionPattern.MatchString(partition) {
		return "", fmt.Errorf("%q is not an AWS partition, such as aws, aws-cn or aws-us-gov", partition)
	}
	var all []policyStatement
	for _, p := range role.Needs {
		if p.Locks && !locks {
			continue
		}
		resource := "arn:" + partition + ":s3:::" + l.bucket
		if p.Below != "" {
			resource += "/" + l.prefix + p.Below
		}
		at := slices.IndexFunc(all, func(s policyStatement) bool { return s.Resource == resource })
		if at < 0 {
			at = len(all)
			all = append(all, policyStatement{Effect: "Allow", Resource: resource})
		}
		all[at].Action = append(all[at].Action, p.Action)
	}
	if strings.HasPrefix(l.sse.kmsKey, "arn:") && strings.Contains(l.sse.kmsKey, ":key/") { // IAM knows a key by no other name
		key := policyStatement{Effect: "Allow", Action: []string{"kms:Decrypt"}, Resource: l.sse.kmsKey}
		if slices.ContainsFunc(role.Needs, func(p Permission) bool { return p.Action == "s3:PutObject" }) {
			key.Action = append(key.Action, "kms:GenerateDataKey")
		}
		all = append(all, key)
	}
	var lines []string
	for _, s := range all {
		line, err := json.Marshal(s)
		if err != nil {
			return "", err
		}
		lines = append(lines, "    "+string(line))
	}
	return "{\n  \"Version\": \"2012-10-17\",\n  \"Statement\": [\n" + strings.Join(lines, ",\n") + "\n  ]\n}", nil
}
