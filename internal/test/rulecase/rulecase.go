// Package rulecase reads the test cases of the rule table, for the tests of topology and of its sibling packages. The package must not be
// imported by the product.
//
// internal/topology/testdata/healthy.json is a healthy chain with its watchers' views, as "failoverd explain" prints a
// case. Each case is a directory RULE/CASE whose changes.json says how it differs:
//
//	{
//	 "chain.servers.b.standing": "quarantined",
//	 "views.*.sightings.a.contact": "refused",
//	 "views.w3": null
//	}
//
// A key is a path, and its value replaces what is there; null removes it. In a list, a step of the path is the name of a server or watcher,
// the address of a peer's host, or * for all of them. A new name is appended. The keys are applied in sorted order, so * comes first. The
// key "like" names a case to begin with, in place of the healthy chain.
package rulecase

import (
	"bytes"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// Dir holds the cases, as seen from a package one or two levels below internal, or else from a command.
var Dir = func() string {
	for _, near := range []string{"../topology/testdata", "../../topology/testdata"} {
		if _, err := os.Stat(near); err == nil {
			return near
		}
	}
	return "../../internal/topology/testdata"
}()

// Names returns the names of all cases, each as RULE/CASE.
func Names(t *testing.T) (names []string) {
	t.Helper()
	files, err := filepath.Glob(Dir + "/*/*/changes.json")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		names = append(names, strings.TrimPrefix(filepath.ToSlash(filepath.Dir(file)), Dir+"/"))
	}
	return names
}

// Read decodes the named case into a *topology.Case. A path that names no field of it fails the test.
// The type is left open because the tests of package topology cannot import a package that imports it.
func Read(t testing.TB, name string, into any) {
	t.Helper()
	text, err := json.Marshal(changed(t, name))
	require.NoError(t, err)
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	require.NoError(t, decoder.Decode(into), name)
}

// changed returns the named case as decoded JSON.
func changed(t testing.TB, name string) any {
	t.Helper()
	var c any
	c, err := healthy()
	require.NoError(t, err)
	changes, err := readObject(name + "/changes.json")
	require.NoError(t, err, name)
	if like, ok := changes["like"].(string); ok {
		c = changed(t, like)
		delete(changes, "like")
	}
	for _, path := range slices.Sorted(maps.Keys(changes)) {
		c = set(t, c, strings.Split(path, "."), changes[path])
	}
	return c
}

// healthy is shared by all cases: set changes only copies.
var healthy = sync.OnceValues(func() (map[string]any, error) { return readObject("healthy.json") })

func readObject(name string) (object map[string]any, err error) {
	text, err := os.ReadFile(filepath.Join(Dir, name))
	if err != nil {
		return nil, err
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber() // a float64 would round large counters
	err = decoder.Decode(&object)
	return object, err
}

// set returns a copy of the node with the value at the path.
func set(t testing.TB, node any, path []string, value any) any {
	t.Helper()
	if len(path) == 0 {
		return value
	}
	step, rest := path[0], path[1:]
	list, isList := node.([]any)
	if !isList {
		object, isObject := node.(map[string]any)
		require.True(t, isObject, "the parent of %s is neither an object nor a list", step)
		object = maps.Clone(object)
		if object[step] = set(t, object[step], rest, value); object[step] == nil {
			delete(object, step)
		}
		return object
	}
	list, found := slices.Clone(list), false
	for i, element := range list {
		if object, _ := element.(map[string]any); step == "*" || object["name"] == step || object["watcher"] == step || object["addr"] == step {
			list[i], found = set(t, element, rest, value), true
		}
	}
	if !found {
		require.True(t, len(rest) == 0 && value != nil, "the list has no %s", step)
		list = append(list, value)
	}
	return slices.DeleteFunc(list, func(element any) bool { return element == nil })
}
