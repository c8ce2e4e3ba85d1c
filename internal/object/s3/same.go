package s3

import (
	"net/url"
	"path"
	"strings"
)

// SameStore reports whether two URLs name the same objects. Of the parameters only the endpoint counts: another
// service may have a bucket of the same name.
func SameStore(a, b string) bool {
	first, errA := parseURL(a)
	second, errB := parseURL(b)
	return a == b || errA == nil && errB == nil && first.canonical() == second.canonical()
}

// canonical returns the location in a form for comparison: with a normalized endpoint, and no other parameter.
func (l location) canonical() location {
	if l.dir != "" {
		return location{dir: path.Clean(l.dir)}
	}
	c := location{bucket: l.bucket, prefix: l.prefix}
	if e, err := url.Parse(l.endpoint); err == nil {
		defaultPort := map[string]string{"http": ":80", "https": ":443"}[e.Scheme]
		c.endpoint = strings.TrimSuffix(strings.ToLower(e.Host), defaultPort) + strings.TrimRight(e.Path, "/")
	}
	return c
}
