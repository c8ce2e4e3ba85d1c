package load

import (
	"encoding/hex"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// createStatement returns the CREATE TABLE for t after which SHOW CREATE TABLE prints this definition.
func (d definition) createStatement(t snapshot.Table) string {
	d = d.withInheritedCollation()
	d.items = slices.Clone(d.items)
	for i, item := range d.items {
		if strings.Contains(item, "?") || len(t.Members) > 0 {
			d.items[i] = withExactMembers(item, t)
		}
	}
	return d.String()
}

// withExactMembers corrects the ENUM or SET members in a column definition that SHOW CREATE TABLE prints inexactly, such as with "?" for a
// four-byte character. item is a line of that output; other lines are returned unchanged.
func withExactMembers(item string, t snapshot.Table) string {
	tokens, _ := sqltext.Tokens(item, sqltext.Mode{})
	if len(tokens) == 0 || tokens[0].Kind != sqltext.QuotedName {
		return item
	}
	shown, rest := sqltext.EnumMembers(tokens[1:])
	known, _ := t.MembersOf(tokens[0].Name())
	if len(known.Hex) != len(shown) {
		return withValidDefault(item, shown, rest, tokens[1].Is("set"))
	}
	for i, member := range slices.Backward(shown) {
		if !sqltext.MemberEqualsHex(member, known.Hex[i]) {
			item = replaceToken(item, member, "x'"+known.Hex[i]+"'")
		}
	}
	return item
}

// withValidDefault repairs an ENUM or SET column whose exact members are unknown. MySQL prints a default with four-byte characters exactly,
// in hexadecimal, and refuses it unless it is a member. If each value of the default matches only one member, that member is recovered from
// it. Otherwise the default loses these characters too, because a guess would give rows another member's value. item is the column's
// definition, shown are the tokens of its members, and rest the tokens after them.
func withValidDefault(item string, shown, rest []sqltext.Token, isSet bool) string {
	at := slices.IndexFunc(rest, func(t sqltext.Token) bool { return t.Is("DEFAULT") })
	if at < 0 || at+1 == len(rest) {
		return item
	}
	digits, isHex := strings.CutPrefix(rest[at+1].Text, "0x")
	value, err := hex.DecodeString(digits)
	if !isHex || err != nil || !utf8.Valid(value) {
		return item
	}
	chosen := []string{string(value)}
	if isSet {
		chosen = strings.Split(string(value), ",")
	}
	mended := item
	for _, member := range slices.Backward(shown) {
		i := slices.IndexFunc(chosen, func(c string) bool { return printedMember(c) == member.Text })
		if i < 0 {
			continue
		}
		if slices.ContainsFunc(shown, func(other sqltext.Token) bool { return other.Text == member.Text && other.At != member.At }) {
			return replaceToken(item, rest[at+1], printedMember(string(value)))
		}
		mended = replaceToken(mended, member, "x'"+hex.EncodeToString([]byte(chosen[i]))+"'")
	}
	return mended
}

// printedMember returns an ENUM or SET member as SHOW CREATE TABLE prints it, with "?" for each four-byte character.
func printedMember(member string) string {
	return sqltext.QuoteMember(strings.Map(func(r rune) rune {
		if utf8.RuneLen(r) == utf8.UTFMax {
			return '?'
		}
		return r
	}, member))
}

func replaceToken(text string, t sqltext.Token, with string) string {
	return text[:t.At] + with + text[t.End():]
}
