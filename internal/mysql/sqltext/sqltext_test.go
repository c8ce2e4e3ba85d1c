package sqltext

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestIdentifierQuotingRoundTrips(t *testing.T) {
	assert.Equal(t, "`a``b`", Identifier("a`b"))
	assert.Equal(t, "`shop`.`or.ders`", Identifier("shop", "or.ders"))
	for _, name := range []string{"a", "a`b", "`", "``", `"`, "or.ders", "größe"} {
		assert.Equal(t, name, Unquote(Identifier(name)))
	}
	assert.Equal(t, `a"b`, Unquote(`"a""b"`))
	assert.Equal(t, "orders", Unquote("orders"))
}

func TestStringLiteralsEscapeQuotesAndBackslashes(t *testing.T) {
	assert.Equal(t, `'it''s \\'`, String(`it's \`))
	assert.Equal(t, "'a\nb'", String("a\nb"))
	assert.Equal(t, `'it''s \\ a\nb\0'`, OneLineString("it's \\ a\nb\x00"))
}
