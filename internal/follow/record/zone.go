package record

import (
	"context"
	"errors"
	"slices"
	"strings"
)

// Zone reads and changes the records of a DNS zone. The packages rfc2136 and route53 implement it.
type Zone interface {
	// Read returns the entries of the first names: as many as one request covers, and at least one. The names are sorted by SortKey.
	Read(ctx context.Context, names []string) ([]Entry, error)
	// Change applies all updates or none. It returns a Refusal if a product's version record (see Stamp) is not what its update expects.
	Change(ctx context.Context, updates []Update) error
	// Limit returns the size of the largest batch that Change accepts.
	Limit() Size
}

// Entry is the result of reading one DNS name: its record sets, or an error.
type Entry struct {
	Sets []Set // only the record types that failoverd manages
	// Err is the reason why this name cannot be used. It does not affect other names.
	Err error
}

// Refusal is the error of a batch of updates that the zone rejected because of its content. A part of the batch may succeed alone.
type Refusal struct{ Reason error }

func (r Refusal) Error() string { return r.Reason.Error() }

// ErrBusy means that the DNS service throttled the request. It may succeed later.
var ErrBusy = errors.New("the service is busy")

// Size is the size of a batch of DNS updates, or the limit for one.
type Size struct {
	Sets, Records int
	Chars         int // the total length of all values, with two quotes for each
}

// plus returns the size of the batch with u added.
func (s Size) plus(u Update) Size {
	for _, set := range slices.Concat(u.Remove, u.Add) {
		s.Sets++
		s.Records += len(set.Values)
		for _, value := range set.Values {
			s.Chars += len(value) + 2
		}
	}
	return s
}

// countFitting returns how many leading updates fit within the limit s. The first always counts, because it cannot be split.
func (s Size) countFitting(updates []Update) int {
	var sum Size
	for i, u := range updates {
		if sum = sum.plus(u); i > 0 && (sum.Sets > s.Sets || sum.Records > s.Records || sum.Chars > s.Chars) {
			return i
		}
	}
	return len(updates)
}

// SortKey returns a name with its labels reversed, such as net.example.shop. with the last dot. Route 53 lists a zone in the order of
// these keys (API reference, ListResourceRecordSets).
func SortKey(name string) string {
	labels := strings.Split(strings.TrimSuffix(name, "."), ".")
	slices.Reverse(labels)
	return strings.Join(labels, ".") + "."
}
