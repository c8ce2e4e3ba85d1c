package yamlfile

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestFromJSONKeepsKeyOrderAndQuotesAmbiguousStrings(t *testing.T) {
	long := strings.Repeat("word ", 60) + "end"
	for document, want := range map[string]string{
		`{"z": [1, {"b": null}], "a": {}, "m": []}`:     "z:\n- 1\n- b: null\na: {}\nm: []\n",
		`[18446744073709551615, 1.5, true]`:             "- 18446744073709551615\n- 1.5\n- true\n",
		`["8.4", "true", "off", "12:30", "", "a: b"]`:   "- \"8.4\"\n- \"true\"\n- \"off\"\n- \"12:30\"\n- \"\"\n- \"a: b\"\n",
		`["2026-01-01T10:00:00Z", "8.0.36", "db:3306"]`: "- \"2026-01-01T10:00:00Z\"\n- 8.0.36\n- db:3306\n",
		`["12:30:45", "100:20.5"]`:                      "- \"12:30:45\"\n- \"100:20.5\"\n",
		`{"text": "one\ntwo"}`:                          "text: |-\n  one\n  two\n",
		`["\u003cé\u003e", "\u001b[2J"]`:                "- <é>\n- \"\\e[2J\"\n",
		`["` + long + `"]`:                              "- " + long + "\n",
	} {
		got, err := FromJSON([]byte(document))
		require.NoError(t, err)
		assert.Equal(t, want, string(got))
	}
}
