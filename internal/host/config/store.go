package config

import (
	"fmt"
	"regexp"
)

// FirstStore is the name that metrics and status give to the store under the YAML key "store", which has no name of its own.
const FirstStore = "store"

// Store is a named object store for the published config.
type Store struct {
	Name string `yaml:"name"`
	// URL is one that object.ParseURL takes.
	URL string `yaml:"url"`
	S3  S3     `yaml:"s3"`
}

// storeNamePattern matches a valid store name, which is used as a metric label and a command argument.
var storeNamePattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.-]{0,63}$`)

// CheckStores validates a list of stores. place is the YAML path of the first invalid value, relative to the list.
func CheckStores(stores []Store) (place string, err error) {
	seen := map[string]bool{}
	for i, s := range stores {
		at := fmt.Sprintf("[%d]", i)
		switch {
		case !storeNamePattern.MatchString(s.Name):
			return at, fmt.Errorf("a store needs a name of letters, digits, dots, - and _, not %q", s.Name)
		case seen[s.Name]:
			return at + ".name", fmt.Errorf("two stores have the name %q", s.Name)
		case s.URL == "":
			return at, fmt.Errorf("store %s needs a url: s3://BUCKET/PREFIX or file:///DIR", s.Name)
		}
		seen[s.Name] = true
		for _, secret := range []struct {
			name string
			Secret
		}{{"accessKey", s.S3.AccessKey}, {"secretKey", s.S3.SecretKey}} {
			if err := secret.Check(false); err != nil {
				return at + ".s3." + secret.name, err
			}
		}
	}
	return "", nil
}

// ReadAgain returns the keys as they are now, while a service runs.
func (s S3) ReadAgain() (accessKey, secretKey string, err error) {
	if accessKey, err = s.AccessKey.readAgain(); err == nil {
		secretKey, err = s.SecretKey.readAgain()
	}
	return accessKey, secretKey, err
}
