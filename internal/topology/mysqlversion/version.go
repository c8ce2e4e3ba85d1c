// Package mysqlversion parses MySQL's version, and says what each release can do. It is pure, and must not know chains or seats.
package mysqlversion

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Version is a version of MySQL, and knows how the versions differ. The zero value is one that is not known.
type Version struct{ Major, Minor, Patch int }

// Parse reads a result of VERSION(), such as 8.4.6-log. A number that cannot be read is 0.
func Parse(text string) (v Version) {
	_, _ = fmt.Sscanf(text, "%d.%d.%d", &v.Major, &v.Minor, &v.Patch)
	return v
}

// ID returns the version as one number, such as 80406 for 8.4.6.
func (v Version) ID() int { return v.Major*10000 + v.Minor*100 + v.Patch }

// IsMariaDB reports whether a result of VERSION() is MariaDB's, whose numbers do not compare with MySQL's.
func IsMariaDB(text string) bool { return strings.Contains(strings.ToLower(text), "mariadb") }

// Supported reports whether a result of VERSION() is of MySQL 8.0.26 or later.
func Supported(text string) bool { return !IsMariaDB(text) && Parse(text).supported() }

// supported reports whether v is MySQL 8.0.26 or later.
func (v Version) supported() bool { return v.AtLeast(8, 0, 26) }

// Known reports whether the version could be read.
func (v Version) Known() bool { return v.Major > 0 }

// AtLeast reports whether v is this version or a later one.
func (v Version) AtLeast(major, minor, patch int) bool {
	return cmp.Or(v.Series().Compare(Series{major, minor}), cmp.Compare(v.Patch, patch)) >= 0
}

// OlderSeries reports whether v is of an earlier series than other. It is false if either is not known.
func (v Version) OlderSeries(other Version) bool {
	return v.Known() && other.Known() && v.Series().Compare(other.Series()) < 0
}

// ClonesWith reports whether CLONE copies between the two versions: within one series, and before 8.0.37 within one point release.
func (v Version) ClonesWith(other Version) bool {
	return v.Series() == other.Series() && (v.Patch == other.Patch || v.AtLeast(8, 0, 37) && other.AtLeast(8, 0, 37))
}

// GTIDsByDefault reports whether gtid_mode and enforce_gtid_consistency are ON unless an option says otherwise.
func (v Version) GTIDsByDefault() bool { return v.AtLeast(9, 5, 0) }

// ResetsBinaryLogs reports whether RESET MASTER is spelled RESET BINARY LOGS AND GTIDS.
func (v Version) ResetsBinaryLogs() bool { return v.AtLeast(8, 2, 0) }

// HasNativePassword reports whether mysql_native_password can be switched on.
func (v Version) HasNativePassword() bool { return !v.AtLeast(9, 0, 0) }

// NativePasswordByDefault reports whether mysql_native_password works without an option. 8.4 needs one, and 9.0 has no such plugin.
func (v Version) NativePasswordByDefault() bool { return v.Known() && !v.AtLeast(8, 4, 0) }

// PurgesByPersistedExpiry reports whether a start applies a persisted expiry before it purges binary logs. 8.4.8 has brought that. Of 8.0
// and of the short-lived series, no such release is known.
func (v Version) PurgesByPersistedExpiry() bool {
	return v.AtLeast(9, 7, 0) || (v.AtLeast(8, 4, 8) && !v.AtLeast(9, 0, 0))
}

// ComputesDefaultIOCapacityMax reports whether DEFAULT gives innodb_io_capacity_max the value that a start computes.
func (v Version) ComputesDefaultIOCapacityMax() bool { return v.AtLeast(8, 4, 0) }

// privilegeSeries has the series that added or removed a privilege, for those of failoverd's accounts that not every series has.
var privilegeSeries = map[string]struct {
	since, until Series
	successors   []string
}{
	"SET_USER_ID":               {until: Series{8, 2}, successors: []string{"SET_ANY_DEFINER", "ALLOW_NONEXISTENT_DEFINER"}},
	"SET_ANY_DEFINER":           {since: Series{8, 2}},
	"ALLOW_NONEXISTENT_DEFINER": {since: Series{8, 2}},
	"TRANSACTION_GTID_TAG":      {since: Series{8, 3}},
}

// PrivilegeSuccessors returns the privileges that have replaced this one in a later series. Most have none.
func PrivilegeSuccessors(privilege string) []string {
	return slices.Clone(privilegeSeries[privilege].successors)
}

// PrivilegeSeries returns the first series that has the privilege, and the first that no longer has it. Each is zero for no limit.
func PrivilegeSeries(privilege string) (since, until Series) {
	return privilegeSeries[privilege].since, privilegeSeries[privilege].until
}

// HasPrivilege reports whether GRANT accepts the privilege. A version that is not known has only those of every series.
func (v Version) HasPrivilege(privilege string) bool {
	at, limited := privilegeSeries[privilege]
	return !limited || v.Known() && v.Series().Compare(at.since) >= 0 && (at.until == Series{} || v.Series().Compare(at.until) < 0)
}

// Series returns the release series that the version belongs to.
func (v Version) Series() Series { return Series{v.Major, v.Minor} }

// Series is a release series of MySQL, such as 8.4. A replica of an older series stops at a statement that it does not know.
type Series struct{ Major, Minor int }

// SeriesOf returns the series of a result of VERSION().
func SeriesOf(text string) Series { return Parse(text).Series() }

// Compare is negative if s is older than other, and positive if it is newer.
func (s Series) Compare(other Series) int {
	return cmp.Or(cmp.Compare(s.Major, other.Major), cmp.Compare(s.Minor, other.Minor))
}

func (s Series) String() string { return fmt.Sprintf("%d.%d", s.Major, s.Minor) }

// First returns the first version of the series.
func (s Series) First() Version { return Version{Major: s.Major, Minor: s.Minor} }

// LongTerm is a bit set of MySQL release series with long-term support.
type LongTerm uint8

// The series with long-term support, in the order of longTermSeries.
const (
	MySQL80 LongTerm = 1 << iota
	MySQL84
	MySQL97
)

var longTermSeries = []Series{{8, 0}, {8, 4}, {9, 7}}

// LongTerm returns the set that has just the version's series. It is empty for another series, and for a version that is not supported.
func (v Version) LongTerm() LongTerm {
	if i := slices.Index(longTermSeries, v.Series()); i >= 0 && v.supported() {
		return 1 << i
	}
	return 0
}

func (l LongTerm) String() string {
	var names []string
	for i, s := range longTermSeries {
		if l&(1<<i) != 0 {
			names = append(names, s.String())
		}
	}
	return strings.Join(names, ", ")
}
