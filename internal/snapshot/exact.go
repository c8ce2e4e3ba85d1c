package snapshot

import (
	"encoding/base64"
	"encoding/json"
	"unicode/utf8"
)

// The text of a definition is as the server keeps it, in the character set of the
// client that made it, or with strings in it that are, and JSON is UTF-8: a text that is
// not goes in base64, or it would be changed without a word.

// objectJSON is the JSON form of an Object. A definition that is not valid UTF-8 goes into CreateBase64.
type objectJSON struct {
	plainObject
	CreateBase64 string `json:"createBase64,omitempty"`
}

// plainObject is Object without its JSON methods.
type plainObject Object

// MarshalJSON encodes the value as JSON, with its CREATE statement in base64 if that is not valid UTF-8.
func (o Object) MarshalJSON() ([]byte, error) {
	out := objectJSON{plainObject: plainObject(o)}
	out.Create, out.CreateBase64 = encodeText(o.Create)
	return json.Marshal(out)
}

// UnmarshalJSON decodes what MarshalJSON wrote, and restores the exact bytes of the CREATE statement.
func (o *Object) UnmarshalJSON(data []byte) (err error) {
	var in objectJSON
	if err := json.Unmarshal(data, &in); err != nil {
		return err
	}
	*o = Object(in.plainObject)
	o.Create, err = decodeText(in.Create, in.CreateBase64)
	return err
}

// tableJSON is the JSON form of a Table. A definition that is not valid UTF-8 goes into CreateBase64.
type tableJSON struct {
	plainTable
	CreateBase64 string `json:"createBase64,omitempty"`
}

// plainTable is Table without its JSON methods.
type plainTable Table

// MarshalJSON encodes the value as JSON, with its CREATE statement in base64 if that is not valid UTF-8.
func (t Table) MarshalJSON() ([]byte, error) {
	out := tableJSON{plainTable: plainTable(t)}
	out.Create, out.CreateBase64 = encodeText(t.Create)
	return json.Marshal(out)
}

// UnmarshalJSON decodes what MarshalJSON wrote, and restores the exact bytes of the CREATE statement.
func (t *Table) UnmarshalJSON(data []byte) (err error) {
	var in tableJSON
	if err := json.Unmarshal(data, &in); err != nil {
		return err
	}
	*t = Table(in.plainTable)
	t.Create, err = decodeText(in.Create, in.CreateBase64)
	return err
}

// encodeText returns text as plain if it is valid UTF-8, and otherwise as inBase64. The other result is empty.
func encodeText(text string) (plain, inBase64 string) {
	if utf8.ValidString(text) {
		return text, ""
	}
	return "", base64.StdEncoding.EncodeToString([]byte(text))
}

// decodeText returns the decoded inBase64 if that is not empty, and otherwise plain.
func decodeText(plain, inBase64 string) (string, error) {
	if inBase64 == "" {
		return plain, nil
	}
	text, err := base64.StdEncoding.DecodeString(inBase64)
	return string(text), err
}
