package arch

import (
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestREADMELinksToEveryPage(t *testing.T) {
	linked := map[string]bool{}
	for _, m := range link.FindAllStringSubmatch(readPage(t, "README.md"), -1) {
		page, _, _ := strings.Cut(m[1], "#")
		linked[page] = true
	}
	for _, page := range docsPages(t) {
		assert.True(t, linked[page], "the README has no link to %s", page)
	}
}

// docsPages returns the pages in docs/, by their path from the root.
func docsPages(t *testing.T) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(root, "docs/*.md"))
	require.NoError(t, err)
	require.NotEmpty(t, files)
	var pages []string
	for _, file := range files {
		pages = append(pages, path.Join("docs", filepath.Base(file)))
	}
	return pages
}
