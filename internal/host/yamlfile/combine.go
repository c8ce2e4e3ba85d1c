package yamlfile

import (
	"slices"

	"go.yaml.in/yaml/v4"
)

// documentMerger merges the documents of a YAML file. Maps are merged key by key. Any other value may be repeated, but not changed.
type documentMerger struct {
	// keys has the position of each key in the mappings that the merger has copied. Other mappings may be shared, so it never changes them.
	keys map[*yaml.Node]map[string]int
}

// mutableCopy returns a copy of the mapping n that may be modified, or n itself if it is such a copy.
func (c documentMerger) mutableCopy(n *yaml.Node) *yaml.Node {
	if c.keys[n] != nil {
		return n
	}
	owned := &yaml.Node{Kind: yaml.MappingNode, Style: n.Style, Line: n.Line, Content: slices.Clone(n.Content)}
	c.keys[owned] = map[string]int{}
	for i := 0; i < len(n.Content); i += 2 {
		c.keys[owned][n.Content[i].Value] = i
	}
	return owned
}

// merge merges the pairs of more into to, which must come from mutableCopy. Two different values for a key are an error. at is the YAML
// path of both mappings, for that error.
func (c documentMerger) merge(to, more *yaml.Node, at *keyPath) *lineError {
	for pair := range slices.Chunk(more.Content, 2) {
		key, value := pair[0], pair[1]
		i, known := c.keys[to][key.Value]
		if !known {
			c.keys[to][key.Value] = len(to.Content)
			if to.Content = append(to.Content, key, value); len(to.Content) > 2*maxEntries {
				return tooManyEntries(key, at)
			}
			continue
		}
		switch earlier := to.Content[i+1]; {
		case isNull(value):
		case isNull(earlier):
			copy(to.Content[i:], pair)
		case earlier.Kind == yaml.MappingNode && value.Kind == yaml.MappingNode:
			to.Content[i+1] = c.mutableCopy(earlier)
			if wrong := c.merge(to.Content[i+1], value, at.withKey(key.Value)); wrong != nil {
				return wrong
			}
		case !equalNodes(earlier, value):
			return lineErrorf(key.Line, at.withKey(key.Value), "line %d, in an earlier document, gives it another value: keep one of the two",
				to.Content[i].Line)
		}
	}
	return nil
}

func equalNodes(a, b *yaml.Node) bool {
	return a.Kind == b.Kind && a.Value == b.Value && slices.EqualFunc(a.Content, b.Content, equalNodes)
}
