package object

import (
	"errors"
	"fmt"
	"net/url"
	"path"
	"slices"
	"strings"
)

// Scheme is a kind of store.
type Scheme string

// The kinds of store.
const (
	S3        Scheme = "s3"
	Google    Scheme = "gs"
	Azure     Scheme = "azblob"
	Directory Scheme = "file"
)

// parameters are those that the URL of each kind of bucket may have.
var parameters = map[Scheme][]string{
	S3:     {"region", "endpoint", "pathStyle", "ca", "sse", "kmsKey"},
	Google: {"endpoint"},
	Azure:  {"account", "endpoint"},
}

// URL is the parsed URL of a store.
type URL struct {
	Scheme Scheme
	// Bucket is a container at Azure, and the path of a directory.
	Bucket string
	// Prefix is empty, or ends in a slash.
	Prefix string
	Query  url.Values
}

// ParseURL parses the URL of a store. Errors name the part that is wrong, and leave the query out: it may have a secret by mistake.
func ParseURL(rawURL string) (URL, error) {
	u, err := url.Parse(rawURL)
	if err != nil {
		return URL{}, errors.New("object store URL cannot be parsed")
	}
	if u.User != nil {
		return URL{}, errors.New("object store URL: credentials do not belong in it, use the credential settings")
	}
	parsed, err := fromURL(u)
	if shown, _, _ := strings.Cut(rawURL, "?"); err != nil {
		return URL{}, fmt.Errorf("object store URL %s: %w", shown, err)
	}
	return parsed, nil
}

func fromURL(u *url.URL) (out URL, err error) {
	out = URL{Scheme: Scheme(u.Scheme), Bucket: u.Host, Prefix: strings.Trim(u.Path, "/")}
	known := parameters[out.Scheme]
	switch {
	case u.Fragment != "":
		return out, errors.New("has a #fragment")
	case out.Scheme == Directory && (u.Host != "" || !strings.HasPrefix(u.Path, "/") || u.RawQuery != ""):
		return out, errors.New("want file:///absolute/dir")
	case out.Scheme == Directory:
		return URL{Scheme: Directory, Bucket: path.Clean(u.Path)}, nil
	case known == nil:
		return out, fmt.Errorf("scheme %q is neither s3 nor file, gs or azblob", u.Scheme)
	case out.Bucket == "":
		return out, errors.New("names no bucket")
	case out.Prefix != "":
		if err := CheckKey(out.Prefix); err != nil {
			return out, fmt.Errorf("prefix: %w", err)
		}
		out.Prefix += "/"
	}
	if out.Query, err = url.ParseQuery(u.RawQuery); err != nil {
		return out, fmt.Errorf("query: %w", err)
	}
	for name, values := range out.Query {
		if !slices.Contains(known, name) || len(values) != 1 {
			return out, fmt.Errorf("parameter %q is unknown or repeated, know %s", name, strings.Join(known, ", "))
		}
	}
	if endpoint := out.Query.Get("endpoint"); endpoint != "" {
		if e, err := url.Parse(endpoint); err != nil || e.Scheme != "http" && e.Scheme != "https" || e.Host == "" || e.User != nil {
			return out, errors.New("endpoint is not http(s)://host[:port]")
		}
	}
	if account := out.Query.Get("account"); out.Scheme == Azure && (account == "" || strings.Trim(account,
		"abcdefghijklmnopqrstuvwxyz0123456789") != "") {
		return out, errors.New("want ?account=NAME with the storage account, in lower-case letters and digits")
	}
	return out, nil
}

// SchemeOf returns the kind of a store, or "" if its URL is wrong.
func SchemeOf(rawURL string) Scheme {
	u, _ := ParseURL(rawURL)
	return u.Scheme
}

// SameStore reports whether two URLs name the same objects. Of the parameters only endpoint and account count: another service may have
// a bucket of the same name.
func SameStore(a, b string) bool {
	first, errA := ParseURL(a)
	second, errB := ParseURL(b)
	return a == b || errA == nil && errB == nil && slices.Equal(first.identity(), second.identity())
}

func (u URL) identity() []string {
	e, _ := url.Parse(u.Query.Get("endpoint")) // ParseURL has checked it
	defaultPort := map[string]string{"http": ":80", "https": ":443"}[e.Scheme]
	return []string{string(u.Scheme), u.Bucket, u.Prefix, u.Query.Get("account"), strings.TrimSuffix(strings.ToLower(e.Host), defaultPort),
		strings.TrimRight(e.Path, "/")}
}

// The key prefixes of all backups in a store, and of the transactions that were saved before a server's data was replaced.
const BackupsPrefix, ErrantPrefix = "copies/", "errant/"
