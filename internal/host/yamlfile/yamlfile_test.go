package yamlfile

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

type sample struct {
	Text  string            `yaml:"text"`
	Port  int               `yaml:"port"`
	On    bool              `yaml:"on"`
	Every time.Duration     `yaml:"every"`
	List  []string          `yaml:"list"`
	Map   map[string]sample `yaml:"map"`
}

func read(text string) (s sample, doubts []error, err error) {
	f, err := Parse("f.yaml", []byte(text))
	if err != nil {
		return s, nil, err
	}
	doubts, err = f.Decode(&s)
	return s, doubts, err
}

func TestDecodeAcceptsSupportedYAMLForms(t *testing.T) {
	type m = map[string]sample
	for text, want := range map[string]sample{
		"": {},
		"---\n# nothing\n---\ntext: a\n---\n---\nport: 1\n...\n---\n": {Text: "a", Port: 1},
		"map: {a: {port: 1}}\n---\nmap: {a: {text: x}, b: {}}":        {Map: m{"a": {Port: 1, Text: "x"}, "b": {}}},
		"list: [a]\ntext:\n---\nlist: [a]\ntext: b\n---\nlist:":       {List: []string{"a"}, Text: "b"},
		"map: {a: &a {port: 1}, b: *a}\n---\nmap: {b: {text: x}}":     {Map: m{"a": {Port: 1}, "b": {Port: 1, Text: "x"}}},
		"map: {a: &a {port: 1, text: x}, b: {<<: *a, port: 2}, c: {port: 3, <<: *a}}": {
			Map: m{"a": {Port: 1, Text: "x"}, "b": {Port: 2, Text: "x"}, "c": {Port: 3, Text: "x"}}},
		"map: {a: &a {port: 1}, b: &b {<<: *a, port: 2, text: x}, c: {<<: [*a, *b]}}": {
			Map: m{"a": {Port: 1}, "b": {Port: 2, Text: "x"}, "c": {Port: 1, Text: "x"}}},
		"list: [010, 01, 1.10, no, 1e3, 0x10, True, 1_0, 2026-01-02, .inf]": {
			List: strings.Fields("010 01 1.10 no 1e3 0x10 True 1_0 2026-01-02 .inf")},
		"map: {010: {}, 8: {}}":                {Map: m{"010": {}, "8": {}}},
		"every: 1d12h":                         {Every: 36 * time.Hour},
		"list: [h:1, 10.0.0.1:2, :3, ::1]":     {List: []string{"h:1", "10.0.0.1:2", ":3", "::1"}},
		"{text: s3://b/p?region=x&a=http://h}": {Text: "s3://b/p?region=x&a=http://h"},
		"\ufefftext: a\r\non: TRUE\r\n":        {Text: "a", On: true},
		// Earlier releases read these.
		"%YAML 1.2\n---\ntext: a":         {Text: "a"},
		"{port:3306, text:h:1}":           {Port: 3306, Text: "h:1"},
		"text: 'é'#c\nlist: [é, -, a, -]": {Text: "é", List: []string{"é", "-", "a", "-"}},
		"port: '010'":                     {Port: 10},
		"port: 007":                       {Port: 7},
		"port: 09":                        {Port: 9},
		"port: 0x10":                      {Port: 16},
		"port: 1_000":                     {Port: 1000},
		"port: 5e6":                       {Port: 5_000_000},
	} {
		got, doubts, err := read(text)
		require.NoError(t, err, text)
		assert.Empty(t, doubts, text)
		assert.Equal(t, want, got, text)
	}
}

func TestAmbiguousValuesAreDecodedWithWarning(t *testing.T) {
	for _, c := range []struct {
		text string
		want sample
		says string
	}{
		{"\nport: 010", sample{Port: 8}, "f.yaml:2: port: YAML reads a number with a leading zero as octal, so 010 is 8: write 10 or 8"},
		{"port: 1.5", sample{Port: 1}, "f.yaml:1: port: 1.5 is cut to 1"},
		{"text: a\u00a0", sample{Text: "a\u00a0"}, "line 1 has a no-break space (U+00A0)"},
	} {
		got, doubts, err := read(c.text)
		require.NoError(t, err)
		assert.Equal(t, c.want, got)
		require.Len(t, doubts, 1)
		assert.ErrorContains(t, doubts[0], c.says)
	}
}

func TestErrorsNameLineAndKeyButNoSecret(t *testing.T) {
	for text, says := range map[string]string{
		"map: {a: {port: 1}}\n---\nmap:\n  a: {port: 2}": "f.yaml:4: map.a.port: line 1, in an earlier document, gives it another value",
		"list: [a]\n---\nlist: [b]":                      "f.yaml:3: list: line 1, in an earlier document",
		"text: hunter2\ntext: b":                         "f.yaml:2: text: duplicate key, it is in line 1 too",
		"text: hunter2\n---\nprot: hunter2":              `f.yaml:3: unknown field "prot" at the top; the keys there are every, list,`,
		"map: {a: {text: hunter2, every: 30}}":           `f.yaml:1: map.a.every: "30" is not a duration such as`,
		"every: 5s\n  hunter2":                           "f.yaml:1: every: the value, with the lines that are indented below it, is not",
		"{text: a,hunter2}":                              `f.yaml:1: the word at column 10 is not "key: value"`,
		"text: *hunter2":                                 "f.yaml:1: the alias at column 7 has no anchor",
		"hunter2":                                        `f.yaml:1: want lines of the form "key: value"`,
		"text: hunter2\nlist: [a\nport: 1":               "that begins in line 2",
		"on: yes":                                        `f.yaml:1: on: "yes" is neither true nor false`,
		"port: 1e30":                                     `f.yaml:1: port: "1e30" is not an integer`,
		"list: [a, {b: c}]":                              "f.yaml:1: list[1]: want a single value, not a map",
		"<<: a":                                          "f.yaml:1: << takes a map or a list of maps",
		"map: &a {b: *a}":                                "f.yaml:1: map.b: the alias is inside its own anchor",
		"text: [::1]:80":                                 "put an IPv6 address in quotes",
		"list: [[::1]:80]":                               `"[::1]:3306"`,
		"list: [https://[::1]:80]":                       "put an IPv6 address in quotes",
		"map:\n\ta: {}":                                  "indent with spaces",
		"port: 1\ntext:\u00a0a\non: true":                "line 2 has a no-break space (U+00A0)",
		"text:\u00a0a\non: true":                         "line 1 has a no-break space (U+00A0)",
		"text:\u00a0a\n# c\n\n# d\non: true":             "line 1 has a no-break space (U+00A0)",
		"```yaml\ntext: a\n```":                          "remove the ``` of Markdown",
		"text\u00a0: a":                                  "line 1 has a no-break space (U+00A0)",
		"port: 1\ntext: M\xfcller":                       "f.yaml:2: this line is not UTF-8",
		"text: \x1b[2J":                                  "f.yaml:1: this line has the control character U+001B",
		`map: {"\e[2J": {port: x}}`:                      `map.\x1b[2J.port`,
	} {
		_, _, err := read(text)
		if assert.ErrorContains(t, err, says, text) {
			assert.NotContains(t, err.Error(), "hunter2")
		}
	}
}

func TestErrorGetsLineOfKeyInMultiDocumentYAMLFile(t *testing.T) {
	f, err := Parse("f.yaml", []byte("map:\n  a: &a\n    port: 1\n  c: {<<: *a}\n---\nmap:\n  b.c:\n    list:\n      - x\n      - y\n"))
	require.NoError(t, err)
	for place, line := range map[string]int{"$.map.c.port": 3, "$.map.'b.c'.list[1]": 10, "$.map.'b.c'.list[2]": 8,
		"$.map.c.on": 4, "$.on": 1} {
		assert.EqualError(t, f.ErrorAt(place, "wrong"), fmt.Sprintf("f.yaml:%d: wrong", line), place)
	}
}

func TestParserEnforcesEachSizeLimitExactly(t *testing.T) {
	for says, c := range map[string]struct {
		most int
		text func(n int) string
	}{
		"nested more than 32": {maxDepth - 1, func(n int) string { return "a: " + strings.Repeat("[", n) + strings.Repeat("]", n) }},
		"10000 entries":       {maxEntries, func(n int) string { return "a:\n" + strings.Repeat("- b\n", n) }},
		"10000 documents":     {maxEntries, func(n int) string { return strings.Repeat("---\n", n) }},
		"64 KiB":              {maxScalar, func(n int) string { return "a: " + strings.Repeat("b", n) }},
		"aliases expand": {254, func(n int) string {
			return "a: &a " + strings.Repeat("b", maxScalar) + "\nc: [" + strings.Repeat("*a,", n) + "]"
		}},
	} {
		_, err := Parse("f.yaml", []byte(c.text(c.most)))
		assert.NoError(t, err, says)
		_, err = Parse("f.yaml", []byte(c.text(c.most+1)))
		assert.ErrorContains(t, err, says)
	}
}

// reasonKeeper is an Unmarshaler that takes a number, and else keeps the reason why the value is none.
type reasonKeeper struct {
	number uint8
	reason string
}

func (r *reasonKeeper) UnmarshalYAML(unmarshal func(any) error) error {
	if err := unmarshal(&r.number); err != nil {
		r.reason = err.Error()
	}
	return nil
}

func TestUnmarshalerGetsUnsignedNumberOrTheReasonWhyNot(t *testing.T) {
	f, err := Parse("f.yaml", []byte("a: 255\nb: 256\nc: -1"))
	require.NoError(t, err)
	var got map[string]reasonKeeper
	_, err = f.Decode(&got)
	require.NoError(t, err)
	assert.Equal(t, map[string]reasonKeeper{
		"a": {number: 255}, "b": {reason: "256 is out of range"}, "c": {reason: "-1 is out of range"},
	}, got)
}
