package agekey

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"filippo.io/age"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func bothKinds(t *testing.T) Identities {
	//lint:ignore SA1019 Stores have such keys.
	classic, err := age.GenerateX25519Identity()
	require.NoError(t, err)
	hybrid, err := age.GenerateHybridIdentity()
	require.NoError(t, err)
	return described([]age.Identity{classic, hybrid})
}

func inUTF16(text string) string {
	var out []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		out = append(out, byte(unit), byte(unit>>8))
	}
	return string(out)
}

func folded(text string, width int) string {
	if len(text) <= width {
		return text
	}
	return text[:width] + "\r\n  " + folded(text[width:], width)
}

func TestKeysAreFoundInWhatAPasswordManagerMakesOfTheFile(t *testing.T) {
	keys := bothKinds(t)
	file := keys.File()
	asJSON, err := json.Marshal(map[string]string{"name": "age secret key 1", "notes": file, "password": "other-secret"})
	require.NoError(t, err)
	first, second := keys[0].Secret(), keys[1].Secret()
	for name, text := range map[string]string{
		"as it is":            file,
		"lines joined":        strings.ReplaceAll(file, "\n", ""),
		"joined by spaces":    strings.ReplaceAll(file, "\n", " "),
		"only keys, joined":   first + second,
		"a word joined":       first + "Notes\n" + second,
		"quotes":              `"` + first + `"` + "\n“" + second + "”",
		"a title":             "Backups of shop (AGE-SECRET-KEY-1...)\n" + file,
		"CRLF and a BOM":      "\ufeff" + strings.ReplaceAll(file, "\n", "\r\n"),
		"CR":                  strings.ReplaceAll(file, "\n", "\r"),
		"UTF-16":              inUTF16("\ufeff" + file),
		"UTF-16 without BOM":  inUTF16(file),
		"CSV":                 "name,password,notes\nmail,other-secret,\nshop," + first + `,"` + file + `"` + "\n",
		"JSON":                string(asJSON),
		"XML":                 "<Value>" + strings.ReplaceAll(file, "\n", "&#10;") + "</Value>",
		"wrapped":             folded(first+" "+second, 7),
		"small letters":       strings.ToLower(file),
		"typographic dashes":  strings.ReplaceAll(file, "-", "\u2011"),
		"invisible, indented": "\u00a0" + first[:30] + "\u200b" + first[30:] + "\n\t" + second,
	} {
		path := filepath.Join(t.TempDir(), "copy")
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		found, err := ReadFile(path)
		if assert.NoError(t, err, name) {
			assert.Equal(t, file, found.File(), name)
		}
	}
}

func TestKeyThatIsCommentedOutStaysUnused(t *testing.T) {
	keys := bothKinds(t)
	found, err := Parse("# " + keys[0].Secret() + "\n" + keys[1].Secret() + "\n")
	require.NoError(t, err)
	assert.Equal(t, keys[1:].Recipients(), found.Recipients())
}

func TestDamagedKeyIsNamedByItsLineAndNoErrorQuotesAKey(t *testing.T) {
	keys := bothKinds(t)
	key := keys[0].Secret()
	for _, damaged := range []string{key[:60], key + "Q", key[:40] + "B" + key[41:]} {
		_, err := Parse(keys[1].Secret() + "\n" + damaged + "\n")
		assert.EqualError(t, err, "the age identity in line 2 is cut off or mistyped")
	}
	_, err := Parse(keys[0].Recipient)
	assert.ErrorIs(t, err, ErrNone)
	for _, path := range []string{key, strings.ToLower(key), keys[1].Secret(), keys.File(), "/etc/failoverd/" + key[:60]} {
		_, err := ReadFile(path)
		assert.EqualError(t, err, "that is the key itself, and no file: save it in one, and give that file's name")
	}
	_, err = ParseRecipients([]string{key})
	require.Error(t, err)
	assert.NotContains(t, fmt.Sprintf("%v %v %+v %#v", err, keys, keys, keys), key[20:40])
}

func TestBothKindsOfKeyOpenWhatIsEncryptedForBoth(t *testing.T) {
	keys := bothKinds(t)
	recipients, err := ParseRecipients(keys.Recipients())
	require.NoError(t, err)
	assert.Equal(t, keys[1].Recipient, fmt.Sprint(recipients[1]))
	var sealed bytes.Buffer
	w, err := age.Encrypt(&sealed, recipients...)
	require.NoError(t, err)
	_, err = io.WriteString(w, "rows")
	require.NoError(t, err)
	require.NoError(t, w.Close())
	for _, key := range keys.ForAge() {
		r, err := age.Decrypt(bytes.NewReader(sealed.Bytes()), key)
		require.NoError(t, err)
		plain, err := io.ReadAll(r)
		require.NoError(t, err)
		assert.Equal(t, "rows", string(plain))
	}
}
