// Package textfile reads hand-written files (configurations, inventories, keys, secrets), and handles byte-order marks and UTF-16. The
// package must not know chains or backups.
package textfile

import (
	"fmt"
	"io"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// MaxBytes is the size of the largest file that is read.
const MaxBytes = 8 << 20

// TooLongError returns the error for a file of more than MaxBytes.
func TooLongError(name string) error {
	return fmt.Errorf("%s is longer than %d MiB, which is the limit", name, MaxBytes>>20)
}

// Read returns a file's content, without a byte-order mark and with UTF-16 converted to UTF-8. It fails for a file larger than MaxBytes.
func Read(path string) ([]byte, error) {
	file, err := Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return ReadFrom(path, file)
}

// ReadFrom returns all of r, without a byte-order mark and with UTF-16 converted to UTF-8. It fails for more than MaxBytes; name identifies
// the input in that error.
func ReadFrom(name string, r io.Reader) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, MaxBytes+1))
	if err != nil {
		return nil, err
	}
	if len(data) > MaxBytes {
		return nil, TooLongError(name)
	}
	return Decode(data), nil
}

// Decode strips a byte-order mark, which Windows editors write, and converts UTF-16 with such a mark, as from PowerShell, to UTF-8. Other
// data is returned unchanged.
func Decode(data []byte) []byte {
	text, _, err := transform.Bytes(unicode.BOMOverride(encoding.Nop.NewDecoder()), data)
	if err != nil { // Decoders of Unicode replace what is no text and do not fail.
		return data
	}
	return text
}
