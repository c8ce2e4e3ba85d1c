package textfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
)

// Unnamed stands in an error for a name that may be a secret.
const Unnamed = "(not repeated: it may be the secret itself)"

// Open opens a file that a person has named. People give a secret in place of its file's name. So the error repeats the name only if that
// is evidently a path: it ends as the names of files do, begins with something that exists, or is absolute and plain.
func Open(path string) (*os.File, error) {
	file, err := os.Open(path)
	if err != nil && existingPart(path) == "" && !plainPath.MatchString(path) {
		return nil, WithoutName(err)
	}
	return file, err
}

// WithoutName returns the error of a file that is missing with only as much of its path as cannot be a secret. It returns any other error
// as it is.
func WithoutName(err error) error {
	wrong, is := errors.AsType[*fs.PathError](err)
	if !is || wrong.Path == "" || usualName.MatchString(wrong.Path) {
		return err
	}
	existing := existingPart(wrong.Path)
	if existing == filepath.Clean(wrong.Path) {
		return err
	}
	return &fs.PathError{Op: wrong.Op, Path: filepath.Join(existing, Unnamed), Err: wrong.Err}
}

// plainPath matches an absolute path of ordinary words.
var plainPath = regexp.MustCompile(`^(/[a-z._-]+)+$`)

// usualName matches a path that ends as those of keys, certificates and configurations do.
var usualName = regexp.MustCompile(`^[^:\n]+\.(age|cnf|conf|crt|csv|env|json|key|password|pem|pub|pw|sql|tmpl|token|txt|url|ya?ml)$`)

// existingPart returns the longest beginning of path that exists, other than the root and the working directory, or "".
func existingPart(path string) string {
	for path = filepath.Clean(path); path != "." && path != string(filepath.Separator); path = filepath.Dir(path) {
		if _, err := os.Lstat(path); err == nil {
			return path
		}
	}
	return ""
}
