package object

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestStoreURLComparisonIgnoresSpellingButNotEndpoint(t *testing.T) {
	const store = "s3://b/p?endpoint=https://s3.example.net&region=x"
	for other, same := range map[string]bool{
		"s3://b/p/?pathStyle=true&endpoint=https%3A%2F%2FS3.example.net:443/": true,
		"s3://b/p?endpoint=https://s3.example.net:9000&region=x":              false,
		"s3://b/p?region=x": false,
		"s3://b/q?endpoint=https://s3.example.net&region=x": false,
		"": false,
	} {
		assert.Equal(t, same, SameStore(store, other), other)
	}
	assert.True(t, SameStore("s3://b?region=x", "s3://b/"))
	assert.True(t, SameStore("file:///a/b", "file:///a//b/"))
	assert.True(t, SameStore("gs://b/p", "gs://b/p/"))
	assert.False(t, SameStore("gs://b/p", "s3://b/p"))
	assert.False(t, SameStore("azblob://b/p?account=one", "azblob://b/p?account=two"))
}

func TestURLIsRefusedWithTheReasonAndWithoutItsSecret(t *testing.T) {
	for text, want := range map[string]string{"azblob://c/p": "?account=NAME", "azblob://c?account=a.b/": "?account=NAME",
		"azblob://c?account=abc&sig=SECRET": `"sig" is unknown`, "gs://b?sse=AES256": `"sse" is unknown`, "gs:///p": "names no bucket",
		"https://abc.blob.core.windows.net/c?sig=SECRET": "azblob"} {
		_, err := ParseURL(text)
		if assert.ErrorContains(t, err, want) {
			assert.NotContains(t, err.Error(), "SECRET")
		}
	}
}
