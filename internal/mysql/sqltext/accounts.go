package sqltext

// AuthenticationPlugin returns the plugin of the first factor in the output of SHOW CREATE USER, or "".
func AuthenticationPlugin(create string) string {
	tokens, _ := Tokens(create, Mode{})
	rest := after(tokens, "IDENTIFIED WITH")
	if len(rest) == 0 || rest[0].Kind != Literal || len(rest[0].Text) < 2 {
		return ""
	}
	name := rest[0].Text[1 : len(rest[0].Text)-1]
	if FirstToken(name) != name || name == "" || !isWordByte(name[0]) { // callers make the name of a library of it
		return ""
	}
	return name
}

// WithoutDefaultRole removes the DEFAULT ROLE clause from the output of SHOW CREATE USER.
func WithoutDefaultRole(create string) string {
	tokens, _ := Tokens(create, Mode{})
	for i := 1; i < len(tokens); i++ {
		rest := tokenCursor(tokens[i:])
		for more := rest.accept("DEFAULT ROLE"); more; more = rest.accept(",") {
			if rest.parseAccount(); Begins(rest, "REQUIRE") {
				return create[:tokens[i].At] + create[rest[0].At:]
			}
		}
	}
	return create
}

// WithoutServerPassword hides the password in a CREATE SERVER.
func WithoutServerPassword(create string) string {
	tokens, _ := Tokens(create, Mode{})
	if rest := after(tokens, "PASSWORD"); len(rest) > 0 && rest[0].Kind == Literal {
		return Replace(create, rest[0], "'…'")
	}
	return create
}

// parseAccount consumes `user`@`host`.
func (c *tokenCursor) parseAccount() (user, host string, ok bool) {
	if user = c.parseName(); !c.accept("@") {
		return "", "", false
	}
	return user, c.parseName(), true
}
