package errant

import (
	"bytes"
	"fmt"
	"io"

	"filippo.io/age"
)

// encryptPart encrypts a part with age if there are recipients, and returns the extension for its name. It is not compressed, so that "age
// -d" alone reads it.
func encryptPart(plain []byte, recipients []age.Recipient) (stored []byte, extension string, err error) {
	if len(recipients) == 0 {
		return bytes.Clone(plain), "", nil
	}
	var sealed bytes.Buffer
	w, err := age.Encrypt(&sealed, recipients...)
	if err == nil {
		_, err = w.Write(plain)
	}
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		return nil, "", fmt.Errorf("encrypt: %w", err)
	}
	return sealed.Bytes(), ".age", nil
}

// DecryptPart returns the content of an encrypted part.
func DecryptPart(stored []byte, identities []age.Identity) ([]byte, error) {
	plain, err := age.Decrypt(bytes.NewReader(stored), identities...)
	if err != nil {
		return nil, fmt.Errorf("decrypt: %w", err)
	}
	return io.ReadAll(plain)
}
