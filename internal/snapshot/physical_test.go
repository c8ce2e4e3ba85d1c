package snapshot

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestRetentionKeepsLogicalSnapshotsBesidePhysicalOnes(t *testing.T) {
	day := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	manifests := []Manifest{
		{ID: "first base", Point: day, Physical: true},
		{ID: "first", Point: day.Add(time.Minute)},
		{ID: "second", Point: day.Add(2 * time.Minute)},
		{ID: "newest", Point: day.Add(3 * time.Minute)},
		{ID: "second base", Point: day.Add(4 * time.Minute), Physical: true},
	}
	expire := ApplyRetention(DefaultRetention, StoreContents{Manifests: manifests}, day.Add(10*24*time.Hour)).Expired
	assert.Equal(t, []string{"second", "second base"}, expire)
	expire = ApplyRetention(DefaultRetention, StoreContents{Manifests: manifests}, day.Add(100*24*time.Hour)).Expired
	assert.Equal(t, []string{"first base", "first", "second", "second base"}, expire)
}
