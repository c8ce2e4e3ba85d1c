// Package gtidset parses, prints and compares sets of MySQL's GTIDs. It is pure, and must not know chains or seats.
package gtidset

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"sort"
	"strconv"
	"strings"
)

// Set is a set of MySQL global transaction identifiers, written like
// "uuid:1-5:7,uuid:tag:1-3" (MySQL 9.7 Reference Manual, "GTID Format and Storage";
// tags exist since 8.3). The zero value is the empty set. A Set is never
// changed after it is made, so copies may share memory.
type Set struct {
	lines []gtidLine // sorted by origin, none empty
}

// gtidLine holds the transaction numbers of one origin: a server UUID, or a UUID and a tag.
type gtidLine struct {
	origin string     // "uuid" or "uuid:tag", lower case
	runs   []gtidSpan // sorted, disjoint, not adjacent
}

// gtidSpan is the closed range first..last of sequence numbers.
type gtidSpan struct{ first, last int64 }

// Parse reads a set as servers print it. White space between items is
// allowed, since servers print newlines. The error names the item at fault.
func Parse(text string) (Set, error) {
	var lines []gtidLine
	for item := range strings.SplitSeq(text, ",") {
		item = strings.TrimSpace(item)
		if item == "" {
			continue
		}
		var err error
		if lines, err = appendGTIDItem(lines, item); err != nil {
			return Set{}, err
		}
	}
	return gtidSetOf(lines), nil
}

// Must is Parse for constants in tests and fakes; it panics on bad text.
func Must(text string) Set {
	set, err := Parse(text)
	if err != nil {
		panic(err)
	}
	return set
}

// Span returns the set origin:first-last.
func Span(origin string, first, last int64) Set {
	if last < first {
		return Set{}
	}
	return Set{lines: []gtidLine{{origin, []gtidSpan{{first, last}}}}}
}

// appendGTIDItem parses one comma-separated item of a GTID set, such as "uuid:1-5:7", and appends it to lines.
func appendGTIDItem(lines []gtidLine, item string) ([]gtidLine, error) {
	uuid, fields, found := strings.Cut(item, ":")
	uuid = strings.ToLower(strings.TrimSpace(uuid))
	if !isUUID(uuid) {
		return nil, fmt.Errorf("GTID set: %q does not start with a server UUID", item)
	}
	if !found {
		return nil, fmt.Errorf("GTID set: %q has no transaction numbers after the UUID", item)
	}
	origin, before := uuid, len(lines)
	for field := range strings.SplitSeq(fields, ":") {
		field = strings.TrimSpace(field)
		if isGTIDTag(field) {
			origin = uuid + ":" + strings.ToLower(field)
			continue
		}
		span, err := parseGTIDSpan(field)
		if err != nil {
			return nil, fmt.Errorf("GTID set: %q in %q: %w", field, item, err)
		}
		if len(lines) == before || lines[len(lines)-1].origin != origin {
			lines = append(lines, gtidLine{origin: origin})
		}
		last := &lines[len(lines)-1]
		last.runs = append(last.runs, span)
	}
	if len(lines) == before {
		return nil, fmt.Errorf("GTID set: %q has no transaction numbers after the tag", item)
	}
	return lines, nil
}

// parseGTIDSpan parses a range of transaction numbers, such as "1-5" or "7".
func parseGTIDSpan(field string) (gtidSpan, error) {
	from, to, ranged := strings.Cut(field, "-")
	first, err := strconv.ParseInt(strings.TrimSpace(from), 10, 64)
	if err != nil || first < 1 {
		return gtidSpan{}, fmt.Errorf("not a transaction number (1 or more)")
	}
	if !ranged {
		return gtidSpan{first, first}, nil
	}
	last, err := strconv.ParseInt(strings.TrimSpace(to), 10, 64)
	if err != nil || last < first {
		return gtidSpan{}, fmt.Errorf("not a range of transaction numbers")
	}
	return gtidSpan{first, last}, nil
}

func isUUID(s string) bool {
	if len(s) != 36 {
		return false
	}
	for i := 0; i < len(s); i++ {
		switch c := s[i]; {
		case i == 8 || i == 13 || i == 18 || i == 23:
			if c != '-' {
				return false
			}
		case (c < '0' || c > '9') && (c < 'a' || c > 'f'):
			return false
		}
	}
	return true
}

// isGTIDTag reports whether its argument is a valid GTID tag: a letter or underscore, then up to 31 letters, digits or underscores.
func isGTIDTag(s string) bool {
	if s == "" || len(s) > 32 || (s[0] >= '0' && s[0] <= '9') {
		return false
	}
	for i := 0; i < len(s); i++ {
		c := s[i] | 0x20
		if (c < 'a' || c > 'z') && (s[i] < '0' || s[i] > '9') && s[i] != '_' {
			return false
		}
	}
	return true
}

// gtidSetOf builds a set from lines (number ranges per server UUID), which may be in any order and repeat a UUID. It takes ownership of
// lines.
func gtidSetOf(lines []gtidLine) Set {
	slices.SortFunc(lines, func(a, b gtidLine) int { return strings.Compare(a.origin, b.origin) })
	out := lines[:0]
	for _, line := range lines {
		if n := len(out); n > 0 && out[n-1].origin == line.origin {
			out[n-1].runs = append(out[n-1].runs, line.runs...)
			continue
		}
		out = append(out, line)
	}
	for i := range out {
		out[i].runs = joinSpans(out[i].runs)
	}
	return Set{out}
}

// joinSpans merges overlapping and adjacent spans, in place.
func joinSpans(runs []gtidSpan) []gtidSpan {
	slices.SortFunc(runs, func(a, b gtidSpan) int { return cmp.Compare(a.first, b.first) })
	out := runs[:0]
	for _, run := range runs {
		if n := len(out); n > 0 && run.first <= out[n-1].last+1 {
			out[n-1].last = max(out[n-1].last, run.last)
			continue
		}
		out = append(out, run)
	}
	return out
}

// String prints the set in the order and form that MySQL itself uses, on one line.
func (s Set) String() string {
	var b strings.Builder
	for i, line := range s.lines {
		if i > 0 {
			b.WriteByte(',')
		}
		b.WriteString(line.origin)
		for _, run := range line.runs {
			b.WriteByte(':')
			b.WriteString(strconv.FormatInt(run.first, 10))
			if run.last > run.first {
				b.WriteByte('-')
				b.WriteString(strconv.FormatInt(run.last, 10))
			}
		}
	}
	return b.String()
}

// MarshalText writes the set as String does.
func (s Set) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText reads what MarshalText wrote; see Parse for its errors.
func (s *Set) UnmarshalText(text []byte) error {
	set, err := Parse(string(text))
	if err != nil {
		return err
	}
	*s = set
	return nil
}

// Empty reports whether the set has no transaction.
func (s Set) Empty() bool { return len(s.lines) == 0 }

// IsZero lets encoders leave out an empty set.
func (s Set) IsZero() bool { return s.Empty() }

// Count returns the number of transactions in the set.
func (s Set) Count() int64 {
	var n int64
	for _, line := range s.lines {
		for _, run := range line.runs {
			n += run.last - run.first + 1
		}
	}
	return n
}

// Each yields the GTIDs of the set one by one, in its order.
func (s Set) Each() iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, line := range s.lines {
			for _, run := range line.runs {
				for n := run.first; n <= run.last; n++ {
					if !yield(line.origin + ":" + strconv.FormatInt(n, 10)) {
						return
					}
				}
			}
		}
	}
}

// Last returns the highest transaction number of one origin ("uuid" or "uuid:tag"), 0 when there is none.
func (s Set) Last(origin string) int64 {
	runs := s.spansOf(origin)
	if len(runs) == 0 {
		return 0
	}
	return runs[len(runs)-1].last
}

// HasGaps reports whether a number is missing between the lowest and the highest of one origin.
func (s Set) HasGaps(origin string) bool { return len(s.spansOf(origin)) > 1 }

// spansOf returns the ranges of transaction numbers that the set has for origin, which is "uuid" or "uuid:tag".
func (s Set) spansOf(origin string) []gtidSpan {
	for _, line := range s.lines {
		if line.origin == origin {
			return line.runs
		}
	}
	return nil
}

// Contains reports whether every transaction of other is in s.
func (s Set) Contains(other Set) bool {
	for _, line := range other.lines {
		have := s.spansOf(line.origin)
		i := 0
		for _, run := range line.runs {
			i += sort.Search(len(have)-i, func(n int) bool { return have[i+n].last >= run.first })
			if i == len(have) || have[i].first > run.first || have[i].last < run.last {
				return false
			}
		}
	}
	return true
}

// Equal reports whether both hold the same transactions.
func (s Set) Equal(other Set) bool { return s.Contains(other) && other.Contains(s) }

// Union returns the transactions of either set.
func (s Set) Union(other Set) Set {
	if s.Contains(other) {
		return s
	}
	if other.Contains(s) {
		return other
	}
	out := Set{lines: make([]gtidLine, 0, max(len(s.lines), len(other.lines)))}
	i, j := 0, 0
	for i < len(s.lines) && j < len(other.lines) {
		switch a, b := s.lines[i], other.lines[j]; strings.Compare(a.origin, b.origin) {
		case -1:
			out.lines = append(out.lines, a)
			i++
		case 1:
			out.lines = append(out.lines, b)
			j++
		default:
			out.lines = append(out.lines, gtidLine{a.origin, joinSpans(slices.Concat(a.runs, b.runs))})
			i, j = i+1, j+1
		}
	}
	out.lines = append(out.lines, s.lines[i:]...)
	out.lines = append(out.lines, other.lines[j:]...)
	return out
}

// Minus returns the transactions of s that other lacks.
func (s Set) Minus(other Set) Set {
	var out Set
	for _, line := range s.lines {
		if runs := minusSpans(line.runs, other.spansOf(line.origin)); len(runs) > 0 {
			out.lines = append(out.lines, gtidLine{line.origin, runs})
		}
	}
	return out
}

// minusSpans returns the parts of runs that cut does not cover.
func minusSpans(runs, cut []gtidSpan) []gtidSpan {
	var out []gtidSpan
	for _, run := range runs {
		first := run.first
		for _, c := range cut {
			if c.last < first {
				continue
			}
			if c.first > run.last {
				break
			}
			if c.first > first {
				out = append(out, gtidSpan{first, c.first - 1})
			}
			first = c.last + 1
		}
		if first <= run.last {
			out = append(out, gtidSpan{first, run.last})
		}
	}
	return out
}

// Common returns what is in both sets.
func (s Set) Common(other Set) Set { return s.Minus(s.Minus(other)) }

// Servers returns the UUIDs of the servers that committed the transactions.
func (s Set) Servers() (uuids []string) {
	for _, line := range s.lines {
		uuid, _, _ := strings.Cut(line.origin, ":")
		uuids = append(uuids, uuid)
	}
	return slices.Compact(uuids)
}

// OfServer returns what the server with this UUID committed under any tag.
func (s Set) OfServer(uuid string) Set { return s.Minus(s.WithoutServer(uuid)) }

// WithoutServer returns the set without what the server with this UUID
// committed under any tag.
func (s Set) WithoutServer(uuid string) Set {
	uuid = strings.ToLower(uuid)
	committed := func(line gtidLine) bool {
		return strings.HasPrefix(line.origin, uuid) && (len(line.origin) == len(uuid) || line.origin[len(uuid)] == ':')
	}
	if !slices.ContainsFunc(s.lines, committed) {
		return s
	}
	out := Set{lines: make([]gtidLine, 0, len(s.lines))}
	for _, line := range s.lines {
		if !committed(line) {
			out.lines = append(out.lines, line)
		}
	}
	return out
}

// WithoutOrigins returns the set without the origins that occur in other. An origin without a tag stands for all tags of its server.
func (s Set) WithoutOrigins(other Set) Set {
	for _, line := range other.lines {
		s = s.WithoutServer(line.origin)
	}
	return s
}

// Builder collects many GTIDs, for which Union would take quadratic time. The zero value is empty.
type Builder struct{ lines []gtidLine }

// Add adds a set.
func (b *Builder) Add(s Set) {
	for _, line := range s.lines {
		if n := len(b.lines); n > 0 && b.lines[n-1].origin == line.origin {
			b.lines[n-1].runs = append(b.lines[n-1].runs, line.runs...)
		} else {
			b.lines = append(b.lines, gtidLine{line.origin, slices.Clone(line.runs)})
		}
	}
}

// Set returns all that was added, and empties the builder.
func (b *Builder) Set() Set {
	defer func() { b.lines = nil }()
	return gtidSetOf(b.lines)
}
