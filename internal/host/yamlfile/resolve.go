package yamlfile

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

// resolve merges the documents into one mapping, and expands aliases and merge keys. It modifies their nodes.
func resolve(documents []*yaml.Node) (*yaml.Node, *lineError) {
	r := resolver{anchored: map[*yaml.Node]expandedSize{}}
	c := documentMerger{keys: map[*yaml.Node]map[string]int{}}
	root := c.mutableCopy(&yaml.Node{Kind: yaml.MappingNode, Line: 1})
	for _, document := range documents {
		if _, wrong := r.walk(&document, nil, 0); wrong != nil {
			return nil, wrong
		}
		if isNull(document) {
			continue
		}
		if document.Kind != yaml.MappingNode {
			return nil, lineErrorf(document.Line, nil, "want lines of the form \"key: value\", not %s", kindOf(document))
		}
		root.Style |= document.Style
		if wrong := c.merge(root, document, nil); wrong != nil {
			return nil, wrong
		}
	}
	return root, nil
}

// expandedSize is the size of a YAML node with its aliases expanded.
type expandedSize struct{ values, bytes, depth int }

// resolver replaces each alias by its anchored node, which is shared and not copied, and each merge key by the merged pairs.
type resolver struct {
	total expandedSize
	// anchored has the expanded size of each anchored node that has been walked completely.
	anchored map[*yaml.Node]expandedSize
}

// walk resolves aliases and merge keys under *slot, which is at nesting level depth. It returns how many levels the node itself has.
func (r *resolver) walk(slot **yaml.Node, at *keyPath, depth int) (levels int, wrong *lineError) {
	n, before := *slot, r.total
	if n.Kind == yaml.AliasNode {
		size, ended := r.anchored[n.Alias]
		if !ended {
			return 0, lineErrorf(n.Line, at, "the alias is inside its own anchor")
		}
		if depth+size.depth > maxDepth {
			return 0, tooDeep(n.Line)
		}
		*slot = n.Alias
		return size.depth, r.addSize(n, size)
	}
	if wrong := checkNode(n, at, depth); wrong != nil {
		return 0, wrong
	}
	if wrong := r.addSize(n, expandedSize{values: 1, bytes: len(n.Value)}); wrong != nil {
		return 0, wrong
	}
	for i := range n.Content {
		below := at
		if n.Kind == yaml.SequenceNode {
			below = at.withIndex(i)
		} else if i%2 == 1 {
			below = at.withKey(n.Content[i-1].Value)
		}
		inner, wrong := r.walk(&n.Content[i], below, depth+1)
		if wrong != nil {
			return 0, wrong
		}
		levels = max(levels, inner+1)
	}
	if n.Kind == yaml.MappingNode {
		wrong = applyMergeKey(n, at)
	}
	if n.Anchor != "" {
		r.anchored[n] = expandedSize{r.total.values - before.values, r.total.bytes - before.bytes, levels}
	}
	return levels, wrong
}

// addSize adds size to the file's expanded size, and fails if that exceeds the limit.
func (r *resolver) addSize(n *yaml.Node, size expandedSize) *lineError {
	r.total.values += size.values
	r.total.bytes += size.bytes
	if r.total.values > maxExpandedValues || r.total.bytes > maxExpandedBytes {
		return lineErrorf(n.Line, nil, "the aliases expand to more than %d keys and values or %d MiB, which is the limit",
			maxExpandedValues, maxExpandedBytes>>20)
	}
	return nil
}

// checkNode rejects a node that is too deep, too long or binary. at is its YAML path, and depth its nesting level.
func checkNode(n *yaml.Node, at *keyPath, depth int) *lineError {
	switch {
	case n.Kind != yaml.ScalarNode && depth >= maxDepth:
		return tooDeep(n.Line)
	case len(n.Value) > maxScalar:
		return lineErrorf(n.Line, at, "a key or value is longer than %d KiB, which is the limit", maxScalar>>10)
	case n.Kind == yaml.SequenceNode && len(n.Content) > maxEntries, len(n.Content) > 2*maxEntries:
		return tooManyEntries(n, at)
	case n.Tag == "!!binary":
		return lineErrorf(n.Line, at, "failoverd reads no !!binary value: write the text itself")
	}
	return nil
}

// tooManyEntries returns the error for a list or map n, at the path at, that has more than maxEntries entries.
func tooManyEntries(n *yaml.Node, at *keyPath) *lineError {
	return lineErrorf(n.Line, at, "a list or map has more than %d entries, which is the limit", maxEntries)
}

// applyMergeKey checks the keys of a mapping and applies its merge key. The mapping's own keys win, then the earlier merged mappings.
func applyMergeKey(n *yaml.Node, at *keyPath) *lineError {
	lines, merge := make(map[string]int, len(n.Content)/2), -1
	for i := 0; i < len(n.Content); i += 2 {
		splitPair(n, i)
		key := n.Content[i]
		if key.Kind != yaml.ScalarNode {
			return lineErrorf(key.Line, at, "a key is %s: put the value in quotes if it has brackets, as in \"[::1]:3306\"", kindOf(key))
		}
		if first, twice := lines[key.Value]; twice {
			return lineErrorf(key.Line, at.withKey(key.Value), "duplicate key, it is in line %d too", first)
		}
		if lines[key.Value] = key.Line; key.Value == "<<" && isPlain(key) {
			merge = i
		}
	}
	if merge < 0 {
		return nil
	}
	line, sources := n.Content[merge].Line, []*yaml.Node{n.Content[merge+1]}
	if sources[0].Kind == yaml.SequenceNode {
		sources = sources[0].Content
	}
	n.Content = slices.Delete(n.Content, merge, merge+2)
	for _, source := range sources {
		if source.Kind != yaml.MappingNode {
			return lineErrorf(line, at, "<< takes a map or a list of maps, not %s", kindOf(source))
		}
		for pair := range slices.Chunk(source.Content, 2) {
			if _, overridden := lines[pair[0].Value]; !overridden {
				lines[pair[0].Value] = pair[0].Line
				n.Content = append(n.Content, pair...)
			}
		}
	}
	if len(n.Content) > 2*maxEntries {
		return tooManyEntries(n, at)
	}
	return nil
}

// splitPair turns {port:3306} into a key and a value, for compatibility. YAML reads it as one key without a value.
func splitPair(n *yaml.Node, i int) {
	key, value := *n.Content[i], n.Content[i+1]
	if name, text, found := strings.Cut(key.Value, ":"); found && n.Style&yaml.FlowStyle != 0 && isPlain(&key) && isEmpty(value) {
		n.Content[i+1] = &yaml.Node{Kind: yaml.ScalarNode, Value: text, Line: key.Line}
		key.Value = name
		n.Content[i] = new(key)
	}
}

// isPlain reports whether n is an unquoted scalar.
func isPlain(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.Style&^yaml.TaggedStyle == 0 }

// isEmpty reports whether no value is written at n, as after "key:". An explicit null does not count.
func isEmpty(n *yaml.Node) bool { return isNull(n) && n.Value == "" }

// kindOf names a node's kind for error messages: "a map", "a list" or "a single value".
func kindOf(n *yaml.Node) string {
	switch n.Kind {
	case yaml.MappingNode:
		return "a map"
	case yaml.SequenceNode:
		return "a list"
	}
	return "a single value"
}
