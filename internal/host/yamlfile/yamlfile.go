// Package yamlfile is the one reader of the YAML that people write: configurations and inventories. The package must not know chains or
// backups.
//
// It reads all documents of a file as one, applies merge keys, keeps the text of a scalar, and refuses input past its limits.
// An error names the file, the line and the key. It never quotes a line, because a line may hold a secret by mistake.
package yamlfile

import (
	"bytes"
	"fmt"
	"reflect"
	"regexp"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/failoverd/failoverd/internal/host/textfile"
)

// File is a parsed file, with its documents combined and its aliases and merge keys resolved.
type File struct {
	name   string
	text   []byte
	values int        // the estimated number of keys and values
	root   *yaml.Node // a mapping
}

// Read reads and parses the file at path.
func Read(path string) (*File, error) {
	text, err := textfile.Read(path)
	if err != nil {
		return nil, err
	}
	return Parse(path, text)
}

// Parse parses YAML source. name is the file name for error messages.
func Parse(name string, source []byte) (*File, error) {
	if len(source) > textfile.MaxBytes {
		return nil, textfile.TooLongError(name)
	}
	f := &File{name: name, text: textfile.Decode(source)}
	if bytes.IndexByte(f.text, '\r') >= 0 {
		f.text = bytes.ReplaceAll(bytes.ReplaceAll(f.text, []byte("\r\n"), []byte("\n")), []byte("\r"), []byte("\n"))
	}
	var wrong *lineError
	if f.values, wrong = checkText(f.text); wrong != nil {
		return nil, f.formatError(wrong)
	}
	defer f.SaveMemory()()
	documents, wrong := parse(f.text)
	if wrong == nil {
		f.root, wrong = resolve(documents)
	}
	if wrong != nil {
		return nil, f.formatError(wrong)
	}
	return f, nil
}

// Decode fills the struct that out points to, by its yaml tags. A missing or empty key keeps its value in out, and an unknown key is an
// error. doubts are warnings about values that were accepted, but may not mean what the author intended.
func (f *File) Decode(out any) (doubts []error, err error) {
	d := decoder{file: f, fields: map[reflect.Type]map[string]int{}}
	if wrong := d.decode(f.root, reflect.ValueOf(out).Elem(), nil); wrong != nil {
		return nil, f.formatError(wrong)
	}
	for _, doubt := range d.warnings {
		doubts = append(doubts, f.formatError(doubt))
	}
	return doubts, nil
}

// Has reports whether a top-level key is present and not null.
func (f *File) Has(key string) bool {
	_, value := lookupKey(f.root, key)
	return value != nil && !isNull(value)
}

// ErrorAt returns an error that begins with "NAME:LINE: ". The line is that of place, or of its nearest parent in the file.
// A place is written $.targets[0].path, with a key in single quotes if it may hold a dot.
func (f *File) ErrorAt(place, message string) error {
	line, node := 1, f.root
	for _, step := range pathStepPattern.FindAllStringSubmatch(place, -1) {
		var start *yaml.Node
		if index, err := strconv.Atoi(step[3]); err != nil {
			start, node = lookupKey(node, step[1]+step[2])
		} else if node.Kind == yaml.SequenceNode && index < len(node.Content) {
			start, node = node.Content[index], node.Content[index]
		}
		if start == nil {
			break
		}
		line = start.Line
	}
	return f.formatError(&lineError{line: line, message: message})
}

// pathStepPattern matches one step of a key path: .'quoted key', .key or [index].
var pathStepPattern = regexp.MustCompile(`\.'([^']*)'|\.([^.\[]+)|\[(\d+)\]`)

// lookupKey returns a key of a mapping and its value, or nil for both.
func lookupKey(mapping *yaml.Node, name string) (key, value *yaml.Node) {
	for i := 0; mapping.Kind == yaml.MappingNode && i < len(mapping.Content); i += 2 {
		if mapping.Content[i].Value == name {
			return mapping.Content[i], mapping.Content[i+1]
		}
	}
	return nil, nil
}

func isNull(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.Tag == "!!null" }

// keyPath is the path from the root of a YAML file to a value, such as targets[0].path. The root is nil.
type keyPath struct {
	parent *keyPath
	key    string
	index  int // the position in a list, from 1; 0 for a value in a map
}

func (p *keyPath) withKey(key string) *keyPath { return &keyPath{parent: p, key: key} }
func (p *keyPath) withIndex(i int) *keyPath    { return &keyPath{parent: p, index: i + 1} }

// String formats the path as the manual does: targets[0].path.
func (p *keyPath) String() string {
	switch {
	case p == nil:
		return ""
	case p.index > 0:
		return fmt.Sprintf("%s[%d]", p.parent, p.index-1)
	}
	return strings.TrimPrefix(p.parent.String()+"."+shorten(p.key, maxQuotedChars), ".")
}

// EachValue calls visit for each plain value, in the file's order. Its place is written hooks[0].command[1].
func (f *File) EachValue(visit func(place, value string)) { eachValue(f.root, "", visit) }

func eachValue(node *yaml.Node, place string, visit func(place, value string)) {
	if node.Kind == yaml.ScalarNode {
		visit(strings.TrimPrefix(place, "."), node.Value)
	}
	for i, child := range node.Content {
		if node.Kind == yaml.SequenceNode {
			eachValue(child, place+"["+strconv.Itoa(i)+"]", visit)
		} else if i%2 == 1 {
			eachValue(child, place+"."+node.Content[i-1].Value, visit)
		}
	}
}
