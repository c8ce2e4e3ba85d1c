package sqltext

// Members returns the members of the ENUM or SET type with which tokens begin, and the tokens after that type. It returns no
// members for another type.
func Members(tokens []Token) (members, rest []Token) {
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
