package snapshot

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/host/printable"
)

// Everything of a product is below copies/PRODUCT/ in the store:
//
//	snapshots/ID.json       the manifest, last of all
//	data/ID/…               what snapshot ID wrote: schema, catalog, packs
//	binlog/[tN-]EPOCH/…     segments of the binary log; tN- names a timeline other than the first
//	shipped/…               until when there are all
//	cuts/[tN-]EPOCH.json    where the history of an epoch ends
//	cuts/tN-timeline.json   the parent of a timeline, and the fork
//	damaged/ID              a verification found the snapshot damaged in this store
//	drills/ID.json          reports of drills
//	leases/KIND/…           who uses what, so that a sweep leaves it alone
//	policy.json             retention, recipients, object lock and stores
//	product.json            the product's policy and settings of the inventory
//	address.json            in the watchers' store: where the backups are

// Prefix returns the key prefix of all backup objects of a product.
func Prefix(product string) string { return "copies/" + product + "/" }

// ManifestKey is the key of a snapshot's manifest.
func ManifestKey(product, id string) string { return Prefix(product) + "snapshots/" + id + ".json" }

// DataPrefix returns the key prefix of the objects that the snapshot with that ID wrote.
func DataPrefix(product, id string) string { return Prefix(product) + "data/" + id + "/" }

// IsImmutable reports whether the object with that key is written once and kept, so that an S3 object lock may protect it. Leases are
// not: they are rewritten and deleted.
func IsImmutable(key string) bool {
	area := strings.SplitN(key, "/", 4)
	return len(area) == 4 && area[0] == "copies" && slices.Contains([]string{"snapshots", "data", "binlog", "cuts"}, area[2])
}

// FilePacks begins the names of the packs of a physical base.
const FilePacks = "f"

// IsShareable reports whether later snapshots may refer to the object with that key.
func IsShareable(key string) bool {
	area := strings.SplitN(key, "/", 5)
	return len(area) == 5 && area[0] == "copies" && area[2] == "data" && !strings.HasPrefix(area[4], FilePacks)
}

const idTimeLayout = "20060102T150405Z"

// NewID returns a new snapshot ID: the start time, the chain's epoch, and six hex digits. Two are the fraction of the second, so that IDs
// sort by time. Four are random, so that independent services never share an ID.
func NewID(at time.Time, epoch uint64) string {
	digits := [3]byte{byte(int64(at.Nanosecond()) * 256 / int64(time.Second))}
	_, _ = rand.Read(digits[1:]) // never fails (documentation of crypto/rand)
	return fmt.Sprintf("%s-e%d-%s", at.UTC().Format(idTimeLayout), epoch, hex.EncodeToString(digits[:]))
}

var snapshotIDPattern = regexp.MustCompile(`^\d{8}T\d{6}Z-e\d+-[0-9a-f]{6}$`)

// TimeOfID returns the start time that a snapshot ID encodes. The error shows an example of a valid ID.
func TimeOfID(id string) (time.Time, error) {
	if !snapshotIDPattern.MatchString(id) {
		return time.Time{}, fmt.Errorf("%q is not the name of a snapshot, such as 20261128T190000Z-e3-1f2e3d", id)
	}
	at, _, _ := strings.Cut(id, "-")
	return time.Parse(idTimeLayout, at)
}

// ExactTimeOfID is TimeOfID with the fraction of the second. It returns zero for an invalid ID.
func ExactTimeOfID(id string) time.Time {
	at, err := TimeOfID(id)
	if err != nil {
		return time.Time{}
	}
	digits, _ := hex.DecodeString(id[len(id)-6:]) // they match the pattern
	return at.Add(time.Duration(digits[0]) * time.Second / 256)
}

// DescribeTables lists the first few table names for a message, and counts the others.
func DescribeTables(tables []TableID) string {
	names := make([]string, len(tables))
	for i, id := range tables {
		names[i] = id.String()
	}
	return printable.List(names, 5)
}
