package report

import (
	"bytes"
	"encoding/json"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
)

const hidden = "(hidden)"

// filter removes the secrets that it has learned, and whatever has the shape of a secret or of row data.
type filter struct{ secrets []string }

// shapes are replaced, except for their first group.
var shapes = []*regexp.Regexp{
	regexp.MustCompile(`(?s)(-----BEGIN [A-Z ]*PRIVATE KEY).*`),
	regexp.MustCompile(`(AGE-SECRET-KEY-|\bfd1/|Bearer )[^\s"]+`),
	regexp.MustCompile(`(://)[^/\s]*@`),
	regexp.MustCompile(`(?i)((?:password|passwd|pwd|secret|token|signature|\bsig|credential|[a-z_]key|upload_id)=)("[^"]*"|[^\s&"]+)`),
	regexp.MustCompile(`(?s)(PASSWORD = ).*`),
	regexp.MustCompile(`(?s)((?:exit status \d+|killed after \S+|signal: [a-z ]+): ).*`), // the output of a site's own script
	regexp.MustCompile(`(?s)(the row with ).*`),
}

// writeStatement matches from a statement's beginning on. In lower case these words are failoverd's prose.
var writeStatement = regexp.MustCompile(`(?s)\b(INSERT|REPLACE|UPDATE|DELETE|CREATE|ALTER|SET) .*`)

// learn adds a secret. One that is shorter than least would mostly hide ordinary words.
func (f *filter) learn(secret string, least int) {
	if secret = strings.Trim(secret, " \t\r\n\"'"); len(secret) >= least {
		quoted := strconv.Quote(secret)
		f.secrets = append(f.secrets, secret, quoted[1:len(quoted)-1], url.QueryEscape(secret))
		slices.SortFunc(f.secrets, func(a, b string) int { return len(b) - len(a) }) // one may contain another
	}
}

func (f *filter) text(text string) string {
	text = writeStatement.ReplaceAllStringFunc(sqltext.ErrorWithoutValues(0, text), func(statement string) string {
		return sqltext.WithoutSecrets(sqltext.WithoutValues(statement))
	})
	for _, secret := range f.secrets {
		text = strings.ReplaceAll(text, secret, hidden)
	}
	for _, shape := range shapes {
		text = shape.ReplaceAllString(text, "${1}"+hidden)
	}
	return text
}

func (f *filter) lines(text string) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		out.WriteString(f.line(strings.TrimSuffix(line, "\n")) + "\n")
	}
	return out.String()
}

// line filters a log entry in JSON member by member, so that what follows a hidden text stays.
func (f *filter) line(line string) string {
	var indented, compact bytes.Buffer
	at := strings.Index(line, `{"@level"`)
	if at < 0 || json.Indent(&indented, []byte(line[at:]), "", " ") != nil || json.Compact(&compact,
		[]byte(f.json(indented.String()))) != nil {
		return f.text(line)
	}
	return f.text(line[:at]) + compact.String()
}

// textValue matches a line of indented JSON that ends in a string: what stands before it, and the string.
var textValue = regexp.MustCompile(`(?m)^( *(?:"(?:[^"\\\n]|\\.)*": )?)("(?:[^"\\\n]|\\.)*")(,?)$`)

// json filters each string of an indented document, which stays valid.
func (f *filter) json(document string) string {
	return textValue.ReplaceAllStringFunc(document, func(line string) string {
		parts, value := textValue.FindStringSubmatch(line), ""
		if json.Unmarshal([]byte(parts[2]), &value) != nil {
			value = hidden
		}
		quoted, _ := json.Marshal(f.text(value)) // a string never fails
		return parts[1] + string(quoted) + parts[3]
	})
}
