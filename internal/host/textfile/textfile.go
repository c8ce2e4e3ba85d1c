// Package textfile reads the files that people write: configurations, inventories, keys
// and secrets, in the encoding that an editor saved them in.
package textfile

import (
	"fmt"
	"io"
	"os"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// MaxBytes is the size of the largest file that is read.
const MaxBytes = 8 << 20

// TooLong returns the error for a file of more than MaxBytes.
func TooLong(name string) error {
	return fmt.Errorf("%s is longer than %d MiB, which is the limit", name, MaxBytes>>20)
}

// Read reads a file as ReadFrom does.
func Read(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return ReadFrom(path, file)
}

// ReadFrom reads up to MaxBytes as Decode does, and refuses more. Its error calls the input name.
func ReadFrom(name string, r io.Reader) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, MaxBytes+1))
	if err != nil {
		return nil, err
	}
	if len(data) > MaxBytes {
		return nil, TooLong(name)
	}
	return Decode(data), nil
}

// Decode takes away a byte-order mark, which Windows editors write, and turns UTF-16 that is
// marked by one, as PowerShell's, into UTF-8. Everything else stays as it is.
func Decode(data []byte) []byte {
	text, _, err := transform.Bytes(unicode.BOMOverride(encoding.Nop.NewDecoder()), data)
	if err != nil { // Decoders of Unicode replace what is no text and do not fail.
		return data
	}
	return text
}
