package yamlfile

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"

	"go.yaml.in/yaml/v4"
)

// FromJSON returns a JSON document as YAML in block style, with the same keys in the same order.
func FromJSON(document []byte) ([]byte, error) {
	decoder := json.NewDecoder(bytes.NewReader(document))
	decoder.UseNumber()
	root, err := nextNode(decoder)
	if err != nil {
		return nil, err
	}
	return yaml.Dump(root, yaml.WithIndent(2), yaml.WithCompactSeqIndent(), yaml.WithLineWidth(-1), yaml.WithQuotePreference(yaml.QuoteDouble))
}

// nextNode converts the next JSON value to a YAML node. The YAML parser would reject some of JSON's escapes and characters.
func nextNode(decoder *json.Decoder) (*yaml.Node, error) {
	token, err := decoder.Token()
	if err != nil {
		return nil, err
	}
	switch token := token.(type) {
	case nil:
		return &yaml.Node{Kind: yaml.ScalarNode, Value: "null"}, nil
	case string:
		text := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: token}
		if needsQuotes.MatchString(token) {
			text.Style = yaml.DoubleQuotedStyle
		}
		return text, nil
	case json.Delim:
		collection := &yaml.Node{Kind: yaml.SequenceNode}
		if token == '{' {
			collection.Kind = yaml.MappingNode
		}
		for decoder.More() {
			item, err := nextNode(decoder)
			if err != nil {
				return nil, err
			}
			collection.Content = append(collection.Content, item)
		}
		_, err := decoder.Token() // the closing bracket
		return collection, err
	}
	return &yaml.Node{Kind: yaml.ScalarNode, Value: fmt.Sprint(token)}, nil
}

// needsQuotes matches strings that are printed in quotes although YAML 1.2 needs none: booleans and times of day in YAML 1.1, and what
// released versions print in quotes.
var needsQuotes = regexp.MustCompile(`^(?:[yYnN]|[yY]es|YES|[nN]o|NO|[oO]n|ON|[oO]ff|OFF|[-+]?\d+(?::\d\d?)+(?:\.\d*)?)$|[#\\]|[:-] `)
