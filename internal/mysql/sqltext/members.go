package sqltext

import (
	"encoding/hex"
	"strings"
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
