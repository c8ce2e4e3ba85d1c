package record

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/publish"
)

// Update is the DNS change for one product. The last set of Add is the new Stamp. The last set of Remove is the old Stamp, if there is any.
type Update struct {
	Remove, Add []Set

	product string
	changes []string // a description, one line for each record
	// urgent is true if the existing records point to the writer of an earlier epoch.
	urgent bool
}

// Stamps returns the version record (see Stamp) that the update expects in the zone (nil if there must be none), and its replacement.
func (u Update) Stamps() (expected *Set, next Set) {
	if n := len(u.Remove); n > 0 && u.Remove[n-1].Type == TXT {
		expected = &u.Remove[n-1]
	}
	return expected, u.Add[len(u.Add)-1]
}

func (u Update) equal(other Update) bool {
	return slices.EqualFunc(u.Remove, other.Remove, Set.equal) && slices.EqualFunc(u.Add, other.Add, Set.equal)
}

// planUpdate returns the Update that turns a product's record sets from have into want, or nil if none is needed. d is the config behind
// want. It fails if the records are from a later term or epoch.
func planUpdate(product string, n Names, have, want []Set, d *publish.Document, ttl time.Duration) (*Update, error) {
	held, set, stamped := findStamp(have, n)
	if stays, why := held.Outranks(d.Products[product], d.Version); why != "" {
		return nil, fmt.Errorf("the records are %s: they stay until a newer config arrives here; "+
			"if the watchers were founded anew, remove the record %s", why, strings.TrimSuffix(stampName(n), "."))
	} else if stays {
		return nil, nil
	}
	stamp := StampOf(d.Products[product], d.Version)
	u := &Update{product: product, urgent: stamped && !held.SameWriter(stamp)}
	u.Remove, u.Add = diffSets(have, want)
	if len(u.Remove)+len(u.Add) == 0 && stamped && !u.urgent {
		return nil, nil
	}
	if u.changes = describeChanges(u.Remove, u.Add); len(u.changes) == 0 {
		u.changes = []string{fmt.Sprintf("%s is from epoch %d", strings.TrimSuffix(n.all()[0], "."), stamp.Epoch)}
	}
	// The stamp may have been read after the writer, and another follower may have changed both in between. So a new epoch writes
	// the writer even where it looked right.
	for _, w := range want {
		if u.urgent && w.Name == FullName(n.Writer) && !slices.ContainsFunc(u.Add, w.equal) {
			u.Remove, u.Add = append(u.Remove, w), append(u.Add, w)
		}
	}
	if stamped {
		u.Remove = append(u.Remove, set)
	}
	u.Add = append(u.Add, stamp.recordSet(n, ttl))
	return u, nil
}

// diffSets returns the record sets to remove and to add to get from have to want. It ignores Stamps, and names that are not in want.
func diffSets(have, want []Set) (remove, add []Set) {
	for _, h := range have {
		ours := slices.ContainsFunc(want, func(w Set) bool { return w.Name == h.Name })
		if ours && h.Type != TXT && !slices.ContainsFunc(want, h.equal) {
			remove = append(remove, h)
		}
	}
	for _, w := range want {
		if !slices.ContainsFunc(have, w.equal) {
			add = append(add, w)
		}
	}
	return remove, add
}

// describeChanges returns a line of text for each DNS record set in add, and for each in remove that is not replaced.
func describeChanges(remove, add []Set) (changes []string) {
	for _, s := range add {
		changes = append(changes, s.String())
	}
	for _, s := range remove {
		if !slices.ContainsFunc(add, func(a Set) bool { return a.Name == s.Name && a.Type == s.Type }) {
			changes = append(changes, fmt.Sprintf("%s %s removed", strings.TrimSuffix(s.Name, "."), s.Type))
		}
	}
	return changes
}
