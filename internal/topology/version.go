package topology

import (
	"cmp"
	"fmt"
	"strings"
)

// Version is a version of MySQL. The zero value is one that is not known; it is older than every other.
type Version struct{ Major, Minor, Patch int }

// ParseVersion reads a result of VERSION(), such as 8.4.6-log. A number that cannot be read is 0.
func ParseVersion(text string) (v Version) {
	_, _ = fmt.Sscanf(text, "%d.%d.%d", &v.Major, &v.Minor, &v.Patch)
	return v
}

// IsMariaDB reports whether a result of VERSION() is MariaDB's, whose numbers do not compare with MySQL's.
func IsMariaDB(text string) bool { return strings.Contains(strings.ToLower(text), "mariadb") }

// SupportedVersion reports whether a result of VERSION() is of MySQL 8.0.26 or later.
func SupportedVersion(text string) bool {
	return !IsMariaDB(text) && ParseVersion(text).AtLeast(8, 0, 26)
}

// Known reports whether the version could be read.
func (v Version) Known() bool { return v.Major > 0 }

// AtLeast reports whether v is this version or a later one.
func (v Version) AtLeast(major, minor, patch int) bool {
	return cmp.Or(v.Series().Compare(Series{major, minor}), cmp.Compare(v.Patch, patch)) >= 0
}

// Series is the release series that the version belongs to.
func (v Version) Series() Series { return Series{v.Major, v.Minor} }

// Series is a release series of MySQL, such as 8.4. Replication works from an older one to a newer one, not back.
type Series struct{ Major, Minor int }

// SeriesOf is the series of a result of VERSION().
func SeriesOf(text string) Series { return ParseVersion(text).Series() }

// Compare is negative if s is older than other, and positive if it is newer.
func (s Series) Compare(other Series) int {
	return cmp.Or(cmp.Compare(s.Major, other.Major), cmp.Compare(s.Minor, other.Minor))
}

func (s Series) String() string { return fmt.Sprintf("%d.%d", s.Major, s.Minor) }
