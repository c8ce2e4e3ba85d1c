package yamlfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"

	"go.yaml.in/yaml/v4"
)

// maxReparsedBytes limits the total bytes that are parsed again after syntax repairs.
const maxReparsedBytes = 256 << 10

// version12 matches the directive "%YAML 1.2", which the parser rejects although it reads that version.
var version12 = regexp.MustCompile(`(?m)^%YAML[ \t]+1\.2\b`)

// parse parses YAML text within the size limits, and returns the root node of each document.
func parse(text []byte) ([]*yaml.Node, *lineError) {
	if head := text[:min(len(text), 4096)]; version12.Match(head) {
		text = append(version12.ReplaceAll(head, []byte("%YAML 1.1")), text[len(head):]...)
	}
	streamed := 0
	if bytes.HasPrefix(text, []byte("{")) && json.Valid(text) {
		// The parser keeps the tokens of whatever may turn out to be a key. After --- neither the object nor its values can.
		text, streamed = append([]byte("--- "), text...), 2
	}
	for reparsed := len(text); ; reparsed += len(text) {
		m := &limitReader{rest: text, streamed: streamed}
		documents, err := loadDocuments(m)
		if m.limitErr != nil || err == nil {
			return documents, m.limitErr
		}
		syntax, ok := errors.AsType[*yaml.LoadError](err)
		if !ok || syntax.Mark.Line == 0 {
			return nil, lineErrorf(max(m.number, 1), nil, "not valid YAML: %v", err)
		}
		repaired := repairSyntax(text, syntax.Mark)
		if repaired == nil || reparsed > maxReparsedBytes {
			return nil, syntaxError(text, syntax)
		}
		text = repaired
	}
}

// loadDocuments parses all YAML documents that m reads, within m's limits, and returns their root nodes.
func loadDocuments(m *limitReader) (documents []*yaml.Node, err error) {
	loader, err := yaml.NewLoader(m, yaml.WithPlugin(m))
	for err == nil {
		var document yaml.Node
		if err = loader.Load(&document); err == nil {
			documents = append(documents, document.Content...)
		}
		if len(documents) > maxEntries {
			m.limitErr = lineErrorf(document.Line, nil, "the file has more than %d documents, which is the limit", maxEntries)
			return nil, errLimit
		}
	}
	if errors.Is(err, io.EOF) {
		return documents, nil
	}
	return nil, err
}

// repairSyntax fixes two invalid forms that failoverd accepts for compatibility: a lone dash in a flow list, and a comment directly after a
// quote or bracket. It returns nil if the syntax error at the position "at" is something else.
func repairSyntax(text []byte, at yaml.Mark) []byte {
	i := 0
	for range at.Line - 1 {
		i += bytes.IndexByte(text[i:], '\n') + 1
	}
	for column := 1; i < len(text) && (column < at.Column || text[i]&0xc0 == 0x80); i++ {
		if text[i]&0xc0 != 0x80 { // the first byte of a character
			column++
		}
	}
	switch rest := text[i:]; {
	case bytes.HasPrefix(rest, []byte("-,")) || bytes.HasPrefix(rest, []byte("-]")):
		return slices.Concat(text[:i], []byte(`"-"`), rest[1:])
	case bytes.HasPrefix(rest, []byte("#")) && i > 0 && text[i-1] > ' ':
		return slices.Concat(text[:i], []byte(" "), rest)
	}
	return nil
}

// bracketedAddress finds an IPv6 address with a port that has no quotes around it.
var bracketedAddress = regexp.MustCompile(`(^|[\s\[{,])(\w+://)?\[[0-9A-Fa-f:.]+\]:\d`)

// syntaxError turns the parser's error into one with a line and column, and adds a hint for common mistakes in text.
func syntaxError(text []byte, e *yaml.LoadError) *lineError {
	wrong := lineErrorf(e.Mark.Line, nil, "not valid YAML at column %d: %s", e.Mark.Column, e.Message)
	if e.Stage == yaml.ComposerStage { // its message repeats the word, which may be a password that begins with *
		wrong.message = fmt.Sprintf("the alias at column %d has no anchor above it in this document: "+
			"define one with &NAME, or put the value in quotes", e.Mark.Column)
	}
	wrong.syntax = true
	if from := e.ContextMark.Line; from > 0 && from != wrong.line {
		wrong.message += fmt.Sprintf(" (%s that begins in line %d)", e.ContextMsg, from)
	}
	line := lineOf(text, wrong.line)
	switch line = line[:min(len(line), 4096)]; {
	case bracketedAddress.Match(line):
		wrong.message += `; put an IPv6 address in quotes: "[::1]:3306"`
	case bytes.HasPrefix(line, []byte("```")):
		wrong.message += "; remove the ``` of Markdown"
	case bytes.HasPrefix(bytes.TrimLeft(line, " "), []byte("\t")):
		wrong.message += "; indent with spaces, not with tabs"
	}
	return wrong
}
