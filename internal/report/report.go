// Package report makes the archive of a bug report. All text passes one filter on its way there. The package must not change anything,
// or read MySQL's data and logs.
package report

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strings"
	"time"
)

// Report collects the files of one archive.
type Report struct {
	// Missing says what could not be collected, and why.
	Missing []string

	files  []file
	filter filter
}

// file is rendered at the end, when the filter knows all secrets.
type file struct {
	name   string
	render func() string
}

// AddText adds a file.
func (r *Report) AddText(name, text string) {
	r.files = append(r.files, file{name, func() string { return r.filter.lines(text) }})
}

// AddAnswer adds what ask returns as JSON, or else notes its error.
func AddAnswer[T any](r *Report, name string, ask func() (T, error)) (T, error) {
	answer, err := ask()
	var document []byte
	if err == nil {
		document, err = json.MarshalIndent(answer, "", "  ")
	}
	if err != nil {
		r.Miss(name, err)
	} else {
		r.files = append(r.files, file{name + ".json", func() string { return r.filter.json(string(document)) + "\n" }})
	}
	return answer, err
}

// Miss notes that a part could not be collected.
func (r *Report) Miss(part string, err error) {
	r.Missing = append(r.Missing, r.filter.text(part+": "+err.Error()))
}

// Archive returns a .tar.gz.
func (r *Report) Archive(now time.Time) ([]byte, error) {
	var out bytes.Buffer
	packed := gzip.NewWriter(&out)
	archive := tar.NewWriter(packed)
	missing := file{"missing.txt", func() string { return r.filter.lines(strings.Join(r.Missing, "\n")) }}
	for _, f := range append(slices.Clone(r.files), missing) {
		text := f.render()
		if err := archive.WriteHeader(&tar.Header{Name: "failoverd-report/" + f.name, Mode: 0o600, Size: int64(len(text)),
			ModTime: now.Truncate(time.Second)}); err != nil {
			return nil, err
		}
		if _, err := io.WriteString(archive, text); err != nil {
			return nil, err
		}
	}
	err := errors.Join(archive.Close(), packed.Close())
	return out.Bytes(), err
}
