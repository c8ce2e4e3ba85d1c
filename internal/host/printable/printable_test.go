package printable

import (
	"encoding/json"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestOneLineTextHasItsControlCharactersEscaped(t *testing.T) {
	assert.Equal(t, `a b \x1b[2J\x7f\u009b\u202e\u2028`+"\ufffd", Line("a\nb\r\x1b[2J\x7f\u009b\u202e\u2028\xff"))
	const words = "Müller, می\u200cخواهم, 👩\u200d💻"
	assert.Equal(t, words, Line(words))
}

func TestReasonsAndNamesAreLimitedInLength(t *testing.T) {
	longest := strings.Repeat("é", MaxReason)
	assert.NoError(t, CheckReason(longest))
	assert.Equal(t, longest, Reason(longest))
	assert.ErrorContains(t, CheckReason(longest+"x"), "it has 1001 characters, and the limit is 1000")
	assert.Equal(t, MaxReason, utf8.RuneCountInString(Reason(strings.Repeat("\x1b", 5000))))
	assert.NoError(t, CheckName(Name(longest)))
	assert.ErrorContains(t, CheckName(strings.Repeat("x", MaxName+1)), "the limit is 255")
	assert.ErrorContains(t, CheckName("a\u202eb"), "one line")
}

func TestWriterKeepsJSONValidAndPassesAllowedColors(t *testing.T) {
	var b strings.Builder
	w := &Writer{To: &b, Keep: []string{"\x1b[1m"}}
	require.NoError(t, json.NewEncoder(w).Encode("\u009b\u202e\x7f"))
	assert.Equal(t, `"\u009b\u202e\u007f"`+"\n", b.String())
	b.Reset()
	_, err := w.Write([]byte("\x1b[1ma\x1b[8m\r\t\n"))
	require.NoError(t, err)
	assert.Equal(t, "\x1b[1ma\\u001b[8m\\u000d\t\n", b.String())
}

func TestShortenedListStatesHowManyNamesAreOmitted(t *testing.T) {
	assert.Equal(t, "a, b", List([]string{"a", "b"}, 2))
	assert.Equal(t, "a, b and 1 more", List([]string{"a", "b", "c"}, 2))
}
