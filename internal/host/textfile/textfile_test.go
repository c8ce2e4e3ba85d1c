package textfile

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestReadStripsByteOrderMarkAndConvertsUTF16(t *testing.T) {
	const text = "name: Müller\r\nzone: a\n"
	utf16 := func(bigEndian bool) []byte {
		data := []byte{0xff, 0xfe}
		if bigEndian {
			data = []byte{0xfe, 0xff}
		}
		for _, r := range text { // all of it is in the first plane
			if low, high := byte(r), byte(r>>8); bigEndian {
				data = append(data, high, low)
			} else {
				data = append(data, low, high)
			}
		}
		return data
	}
	for how, data := range map[string][]byte{
		"UTF-8": []byte(text), "with a byte-order mark": []byte("\ufeff" + text), "UTF-16, Windows": utf16(false),
		"UTF-16, big-endian": utf16(true),
	} {
		path := filepath.Join(t.TempDir(), "file")
		require.NoError(t, os.WriteFile(path, data, 0o600))
		got, err := Read(path)
		require.NoError(t, err)
		assert.Equal(t, text, string(got), how)
	}
	assert.Equal(t, "p\xe4ss", string(Decode([]byte("p\xe4ss"))), "a secret is as it was")
}

func TestReadRefusesFileAboveTheSizeLimit(t *testing.T) {
	got, err := ReadFrom("hosts.yaml", bytes.NewReader(make([]byte, MaxBytes)))
	require.NoError(t, err)
	assert.Equal(t, MaxBytes, len(got))
	_, err = ReadFrom("hosts.yaml", bytes.NewReader(make([]byte, MaxBytes+1)))
	assert.EqualError(t, err, "hosts.yaml is longer than 8 MiB, which is the limit")
}
