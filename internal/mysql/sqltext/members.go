package sqltext

import (
	"encoding/hex"
	"slices"
	"strings"
	"unicode/utf8"
)

// EnumMembers returns the members of the ENUM or SET type with which tokens begin, and the tokens after that type. It returns no
// members for another type.
func EnumMembers(tokens []Token) (members, rest []Token) {
	if len(tokens) < 2 || !tokens[0].Is("enum", "set") || !tokens[1].Is("(") {
		return nil, tokens
	}
	for i, t := range tokens {
		if t.Is(")") {
			return members, tokens[i+1:]
		}
		if t.Kind == Literal {
			members = append(members, t)
		}
	}
	return nil, tokens
}

// MemberEqualsHex reports whether shown, an ENUM or SET member in a table definition, has exactly the bytes that digits gives in
// hexadecimal.
func MemberEqualsHex(shown Token, digits string) bool {
	member, err := hex.DecodeString(digits)
	return err == nil && shown.Text == QuoteMember(string(member))
}

// QuoteMember quotes an ENUM or SET member as SHOW CREATE TABLE does.
func QuoteMember(text string) string { return "'" + memberEscapes.Replace(text) + "'" }

var memberEscapes = strings.NewReplacer(`'`, `''`, `\`, `\\`, "\n", `\n`, "\r", `\r`, "\x00", `\0`)

// WithExactMembers corrects the ENUM or SET members in a column definition that SHOW CREATE TABLE prints inexactly, such as with "?" for a
// four-byte character. item is a line of that output; other lines are returned unchanged. exact are the members in hexadecimal, if
// they are known.
func WithExactMembers(item string, exact []string) string {
	tokens, _ := Tokens(item, Mode{})
	if len(tokens) == 0 || tokens[0].Kind != QuotedName {
		return item
	}
	shown, rest := EnumMembers(tokens[1:])
	if len(exact) != len(shown) {
		return withValidDefault(item, shown, rest, tokens[1].Is("set"))
	}
	for i, member := range slices.Backward(shown) {
		if !MemberEqualsHex(member, exact[i]) {
			item = Replace(item, member, "x'"+exact[i]+"'")
		}
	}
	return item
}

// withValidDefault repairs an ENUM or SET column whose exact members are unknown. MySQL prints a default with four-byte characters exactly,
// in hexadecimal, and refuses it unless it is a member. If each value of the default matches only one member, that member is recovered from
// it. Otherwise the default loses these characters too, because a guess would give rows another member's value. item is the column's
// definition, shown are the tokens of its members, and rest the tokens after them.
func withValidDefault(item string, shown, rest []Token, isSet bool) string {
	at := slices.IndexFunc(rest, func(t Token) bool { return t.Is("DEFAULT") })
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
		i := slices.IndexFunc(chosen, func(c string) bool { return PrintedMember(c) == member.Text })
		if i < 0 {
			continue
		}
		if slices.ContainsFunc(shown, func(other Token) bool { return other.Text == member.Text && other.At != member.At }) {
			return Replace(item, rest[at+1], PrintedMember(string(value)))
		}
		mended = Replace(mended, member, "x'"+hex.EncodeToString([]byte(chosen[i]))+"'")
	}
	return mended
}

// PrintedMember returns an ENUM or SET member as SHOW CREATE TABLE prints it, with "?" for each four-byte character.
func PrintedMember(member string) string {
	return QuoteMember(strings.Map(func(r rune) rune {
		if utf8.RuneLen(r) == utf8.UTFMax {
			return '?'
		}
		return r
	}, member))
}
