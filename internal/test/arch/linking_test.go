package arch

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// importGraph has what each directory of ours imports: its package, and its tests.
type importGraph struct {
	code, tests map[string][]string
}

func readImportGraph(t *testing.T) importGraph {
	g := importGraph{code: map[string][]string{}, tests: map[string][]string{}}
	for _, s := range everyGo(t) {
		imports := g.code
		if s.isTest() {
			imports = g.tests
		}
		ours, foreign := s.imports()
		imports[s.dir()] = slices.Concat(imports[s.dir()], ours, foreign)
	}
	return g
}

// linked returns our packages in the test binary of dir and the libraries that they import, each with the imports that lead to it.
func (g importGraph) linked(dir string) map[string]string {
	ways := map[string]string{}
	var follow func(way string, imports []string)
	follow = func(way string, imports []string) {
		for _, name := range imports {
			if ways[name] == "" {
				ways[name] = way + " imports " + name
				follow(ways[name], g.code[name])
			}
		}
	}
	follow(dir, g.code[dir])
	follow("a test of "+dir, g.tests[dir])
	return ways
}

// isBelow reports whether the import path is one of the roots, or lies under one.
func isBelow(name string, roots ...string) bool {
	return slices.ContainsFunc(roots, func(root string) bool { return strings.HasPrefix(name+"/", root+"/") })
}

// A change of the planner compiles no part of the backup engine again, and leaves the results of its tests in the cache.
func TestBackupEngineDoesNotLinkThePlanner(t *testing.T) {
	g := readImportGraph(t)
	assert.Contains(t, g.linked("internal/app/serve"), "internal/promote/reach", "the watchers do")
	for _, dir := range slices.Sorted(maps.Keys(g.code)) {
		if !isBelow(dir, "internal/backup", "internal/snapshot") {
			continue
		}
		for name, way := range g.linked(dir) {
			assert.False(t, isBelow(name, "internal/promote"), way)
		}
	}
}

// cloudSDKs are the libraries that take longest to compile and link.
var cloudSDKs = []string{"github.com/aws", "github.com/johannesboyne/gofakes3", "github.com/Azure", "golang.org/x/oauth2"}

func TestWhoeverNeedsOnlyAMysqldLinksNoCloudsSDK(t *testing.T) {
	g := readImportGraph(t)
	assert.Contains(t, g.linked("internal/object/storeurl"), "github.com/aws/aws-sdk-go-v2/service/s3", "the stores do")
	for _, dir := range []string{"testenv", "testenv/mysqltest", "testenv/loadtest", "testenv/horrors", "testenv/ledger"} {
		for name, way := range g.linked(dir) {
			assert.False(t, isBelow(name, cloudSDKs...), way)
		}
	}
}

// A fault of the product must not be in its judge too.
func TestTwinImportsNothingOfTheProduct(t *testing.T) {
	imports := readImportGraph(t).code["testenv/soak/twin"]
	assert.Contains(t, imports, "testenv/ledger")
	for _, name := range imports {
		assert.False(t, isBelow(name, "internal", "cmd"), name)
	}
}
