package s3_test

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/object/s3"
	"github.com/failoverd/failoverd/internal/object/storeurl"
	"github.com/failoverd/failoverd/internal/publish"
)

var update = flag.Bool("update", false, "write the manual's permissions anew")

// TestRolePermissionsMatchTheManual compares docs/object-stores.md with the roles.
func TestRolePermissionsMatchTheManual(t *testing.T) {
	const page = "../../../docs/object-stores.md"
	var b strings.Builder
	b.WriteString("<!-- permissions -->\n| role | in commands | on `arn:aws:s3:::BUCKET/PREFIX/*` | on `arn:aws:s3:::BUCKET` |\n" +
		"|---|---|---|---|\n")
	for _, role := range s3.Roles {
		var objects, bucket []string
		about := ""
		for _, p := range role.Needs {
			action := "`" + p.Action + "`"
			switch {
			case p.Below == "":
				bucket = append(bucket, action)
				continue
			case p.Locks:
				action += " (with `objectLock`)"
			case p.Below != "*" && p.Below != about:
				action = "for `PREFIX/" + p.Below + "` alone " + action
			}
			about = p.Below
			objects = append(objects, action)
		}
		fmt.Fprintf(&b, "| %s | `%s` | %s | %s |\n", role.Who, role.Name, strings.Join(objects, ", "), strings.Join(bucket, ", "))
	}
	b.WriteString("<!-- /permissions -->")

	text, err := os.ReadFile(page)
	require.NoError(t, err)
	made := regexp.MustCompile(`(?s)<!-- permissions -->.*<!-- /permissions -->`)
	want := made.ReplaceAllLiteralString(string(text), b.String())
	if *update {
		require.NoError(t, os.WriteFile(page, []byte(want), 0o644))
		return
	}
	require.True(t, made.Match(text))
	assert.Equal(t, want, string(text), "go test ./internal/object/s3 -run Manual -update writes it")
}

func TestIAMPolicyListsActionsAndResources(t *testing.T) {
	watcher, err := s3.FindRole("watcher")
	require.NoError(t, err)
	policy, err := storeurl.Policy(watcher, "s3://example-failoverd/prod", false, "")
	require.NoError(t, err)
	assert.JSONEq(t, `{"Version": "2012-10-17", "Statement": [
		{"Effect": "Allow", "Action": ["s3:GetObject", "s3:PutObject"], "Resource": "arn:aws:s3:::example-failoverd/prod/*"},
		{"Effect": "Allow", "Action": ["s3:DeleteObject"], "Resource": "arn:aws:s3:::example-failoverd/prod/selftest/*"},
		{"Effect": "Allow", "Action": ["s3:ListBucket"], "Resource": "arn:aws:s3:::example-failoverd"}]}`, policy)
}

func TestWebServerRoleMayReadPublishedConfig(t *testing.T) {
	follower, err := s3.FindRole("follower")
	require.NoError(t, err)
	assert.Equal(t, []s3.Permission{{Action: "s3:GetObject", Below: publish.HeadKey},
		{Action: "s3:GetObject", Below: publish.ProductsPrefix + "*"}}, follower.Needs)
}

func TestPolicyRequiresBucketURL(t *testing.T) {
	_, err := storeurl.Policy(s3.Roles[0], "file:///srv", false, "")
	require.ErrorContains(t, err, "is a directory")
	_, err = s3.FindRole("web")
	require.ErrorContains(t, err, "choose one of watcher, follower, dump, restore, undelete")
}
