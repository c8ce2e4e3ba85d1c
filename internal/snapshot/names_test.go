package snapshot

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestLeaseObjectsAreExemptFromS3ObjectLock(t *testing.T) {
	for key, lasts := range map[string]bool{
		ManifestKey("shop", "x"):              true,
		DataPrefix("shop", "x") + "w0-000001": true,
		"copies/shop/cuts/2.json":             true,
		leaseKey("shop", leaseReader, "x"):    false,
		"copies/shop/drills/1.json":           false,
		"config/current.json":                 false,
		"copies/shop":                         false,
	} {
		assert.Equal(t, lasts, IsImmutable(key), key)
	}
}

func TestSnapshotIDsWithinOneSecondSortByTime(t *testing.T) {
	for after := 10 * time.Millisecond; after <= time.Second; after += 10 * time.Millisecond {
		assert.Less(t, NewID(noon.Add(after-10*time.Millisecond), 1), NewID(noon.Add(after), 1))
	}
}

func ExampleNewID() {
	at, _ := TimeOfID(NewID(time.Date(2026, 11, 28, 19, 0, 0, 0, time.UTC), 3))
	fmt.Println(at)
	// Output: 2026-11-28 19:00:00 +0000 UTC
}
