package panel

import (
	"crypto/sha256"
	"encoding/hex"
	"io/fs"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestVendoredAssetsMatchTheirChecksums(t *testing.T) {
	sums, err := staticFiles.ReadFile("static/vendor/SHA256SUMS")
	require.NoError(t, err)
	listed := map[string]string{}
	for line := range strings.Lines(string(sums)) {
		sum, name, _ := strings.Cut(strings.TrimSpace(line), "  ")
		listed[name] = sum
	}
	files, err := fs.ReadDir(staticFiles, "static/vendor")
	require.NoError(t, err)
	for _, file := range files {
		if file.Name() == "SHA256SUMS" {
			continue
		}
		text, err := staticFiles.ReadFile("static/vendor/" + file.Name())
		require.NoError(t, err)
		sum := sha256.Sum256(text)
		assert.Equal(t, listed[file.Name()], hex.EncodeToString(sum[:]), file.Name())
		if name, isScript := strings.CutSuffix(file.Name(), ".min.js"); isScript {
			assert.Contains(t, listed, name+".LICENSE")
		}
	}
}

// The content security policy forbids them, and a browser would only leave them out.
func TestTemplatesHaveNoInlineScriptsOrStyles(t *testing.T) {
	forbidden := regexp.MustCompile(`<style|<script>|\sstyle=|\son[a-z]+=|javascript:|hx-on|hx-vals|hx-vars|https?://`)
	must(fs.WalkDir(templateFiles, "templates", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := templateFiles.ReadFile(path)
		assert.Empty(t, forbidden.FindAllString(string(text), -1), path)
		return err
	}))
}

func TestAssetsAreCachedUntilTheyChange(t *testing.T) {
	w := newWorld(t)
	answer, err := http.Get(w.panel.URL + assetURL("panel.css"))
	require.NoError(t, err)
	defer answer.Body.Close()
	assert.Contains(t, answer.Header.Get("Cache-Control"), "immutable")
	request, _ := http.NewRequest(http.MethodGet, w.panel.URL+"/static/panel.css", nil) // as the login page has it
	request.Header.Set("If-None-Match", answer.Header.Get("ETag"))
	again, err := http.DefaultClient.Do(request)
	require.NoError(t, err)
	defer again.Body.Close()
	assert.Equal(t, http.StatusNotModified, again.StatusCode)
	assert.Equal(t, "no-cache", again.Header.Get("Cache-Control"))
	status, _ := w.get("/static/../panel.go")
	assert.Equal(t, http.StatusNotFound, status)
}
