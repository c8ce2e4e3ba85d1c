package snapshot

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestRetiredKeyStaysRetired(t *testing.T) {
	store := PolicyStore{Name: "near", URL: "s3://near"}
	keys := strings.Fields
	changed, byEarlierRelease := Policy{Recipients: keys("new"), Retired: keys("old")}, Policy{Recipients: keys("new")}
	for name, c := range map[string]struct {
		stored              Policy
		file                ConfiguredPolicy
		recipients, retired string
		halts               bool
	}{
		"the change of key": {Policy{Recipients: keys("old")}, ConfiguredPolicy{Recipients: keys("new")}, "new", "old", false},
		"the new key is only in the file so far": {Policy{Recipients: keys("old")},
			ConfiguredPolicy{Recipients: keys("old"), OfIdentity: keys("old new"), Held: keys("old new")}, "old", "", false},
		"a host with both keys":         {changed, ConfiguredPolicy{OfIdentity: keys("old new")}, "new", "old", false},
		"the same after an upgrade":     {byEarlierRelease, ConfiguredPolicy{OfIdentity: keys("old new")}, "new", "", false},
		"a host with the old key":       {changed, ConfiguredPolicy{OfIdentity: keys("old"), Held: keys("old")}, "new", "old", false},
		"a third key is added":          {changed, ConfiguredPolicy{OfIdentity: keys("old third")}, "new third", "old", false},
		"keys of the watchers add none": {byEarlierRelease, ConfiguredPolicy{Held: keys("old")}, "new", "", false},
		"both are named":                {changed, ConfiguredPolicy{Recipients: keys("old new")}, "new", "old", false},
		"an outdated dump.yaml":         {changed, ConfiguredPolicy{Recipients: keys("old"), Held: keys("old new")}, "new", "old", false},
		"a stranger's policy":           {changed, ConfiguredPolicy{Recipients: keys("old"), Held: keys("old")}, "new", "old", true},
		"a person takes it back": {changed, ConfiguredPolicy{Recipients: keys("old"), Weaken: []PolicyPart{PartEncryption}},
			"old", "new", false},
		"a new beginning": {changed, ConfiguredPolicy{NewKey: "anew", Recipients: keys("named"), Held: keys("own anew")},
			"anew", "old new named own", false},
		"encryption begins again": {Policy{Plain: true, Retired: keys("old")}, ConfiguredPolicy{Encrypt: true, Held: keys("a b old")},
			"b", "old", false},
	} {
		c.file.Stores = []PolicyStore{store}
		got := ResolvePolicy(c.file, map[string]FoundPolicy{store.URL: {Policy: &c.stored}}, nil, noon)
		assert.Equal(t, c.recipients, strings.Join(got.Policy.Recipients, " "), name)
		assert.Equal(t, c.retired, strings.Join(got.Policy.Retired, " "), name)
		assert.Equal(t, c.halts, got.Halt != nil, name)
	}
}

func TestStoreThatMissedAChangeOfKeyDoesNotUndoIt(t *testing.T) {
	merged := MergePolicies(map[string]FoundPolicy{
		"near": {Policy: &Policy{Recipients: []string{"new"}, Retired: []string{"old"}, Changed: noon}},
		"far":  {Policy: &Policy{Recipients: []string{"old"}, Changed: noon.Add(time.Hour)}},
	}, nil)
	assert.Equal(t, []string{"new"}, merged.Recipients)
	assert.Equal(t, []string{"old"}, merged.Retired)
}
