package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/cli"
)

func TestFollowerNamesAWrongVariableAndNeverItsToken(t *testing.T) {
	const tokenVariable, tokenFileVariable = "FAILOVERD_TOKEN", "FAILOVERD_TOKEN_FILE"
	secret := strings.Repeat("S", 26)
	token := func(roles string) string {
		return "fd1/" + roles + "/shop/127.0.0.1:1/" + strings.Repeat("A", 52) + "/" + secret
	}
	many := token("web+many")
	for want, env := range map[string]map[string]string{
		"not both":                  {tokenVariable: many, tokenFileVariable: "token.txt"},
		"not a whole token":         {tokenVariable: many[1:]},
		"is for one host":           {tokenVariable: token("web")},
		"holds the token itself":    {tokenFileVariable: many},
		"FAILOVERD_PROXY: \"6446\"": {tokenVariable: many, "FAILOVERD_PROXY": "6446"},
		"cannot follow wiki":        {tokenVariable: many, "FAILOVERD_READERS": "wiki=127.0.0.1:6447"},
		"is another proxy's too":    {tokenVariable: many, "FAILOVERD_READERS": "127.0.0.1:6446"},
	} {
		t.Run(want, func(t *testing.T) {
			const tokenVariable, tokenFileVariable = "FAILOVERD_TOKEN", "FAILOVERD_TOKEN_FILE"
			s := newShell(t)
			s.env = env
			env["FAILOVERD_STATE"] = t.TempDir()
			t.Setenv(tokenVariable, env[tokenVariable])
			code, out, errs := s.run("follow --once")
			assert.Equal(t, cli.ExitUsage, code)
			assert.Contains(t, errs, want)
			assert.NotContains(t, out+errs, secret)
		})
	}
}
