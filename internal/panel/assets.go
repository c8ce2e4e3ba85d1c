package panel

import (
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"io/fs"
	"net/http"
	"strings"

	"github.com/klauspost/compress/gzhttp"

	"github.com/failoverd/failoverd/internal/panel/login"
)

//go:embed static
var staticFiles embed.FS

// assetHashes maps the name of each static file, such as panel.css, to a hash of its content.
var assetHashes = func() map[string]string {
	out := map[string]string{}
	must(fs.WalkDir(staticFiles, "static", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := staticFiles.ReadFile(path)
		sum := sha256.Sum256(text)
		out[strings.TrimPrefix(path, "static/")] = hex.EncodeToString(sum[:8])
		return err
	}))
	return out
}()

// must panics if err, from reading the embedded files, is not nil.
func must(err error) {
	if err != nil {
		panic(err) // the program was built without its files
	}
}

// assetURL returns the URL of a static file. The URL contains the content's hash, so it changes with the file.
func assetURL(name string) string { return login.StaticPath + name + "?v=" + assetHashes[name] }

// assetHandler serves the static files, without a login. Browsers may cache a file for ever if its URL has the current hash.
var assetHandler = gzhttp.GzipHandler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
	name := strings.TrimPrefix(r.URL.Path, login.StaticPath)
	hash, known := assetHashes[name]
	if !known {
		http.NotFound(w, r)
		return
	}
	w.Header().Set("ETag", `"`+hash+`"`)
	w.Header().Set("Cache-Control", "no-cache")
	if r.URL.Query().Get("v") == hash {
		w.Header().Set("Cache-Control", "public, max-age=31536000, immutable")
	}
	http.ServeFileFS(w, r, staticFiles, "static/"+name)
}))
