package s3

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
}
