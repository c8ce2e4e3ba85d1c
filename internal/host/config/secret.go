package config

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/failoverd/failoverd/internal/host/textfile"
)

// Secret refers to a secret in a file, an environment variable or a systemd credential. The configuration never holds the secret itself.
type Secret struct {
	File string `yaml:"file"`
	// Env is the name of an environment variable.
	Env string `yaml:"env"`
	// Credential is the name of a systemd credential (LoadCredential=, systemd.exec(5)).
	Credential string `yaml:"credential"`

	// byHand is the file from which the units in deploy/ load the credential. A command that is run manually reads that file directly.
	byHand string
}

// UnmarshalYAML rejects a secret that is written inline, without quoting it in the error.
func (s *Secret) UnmarshalYAML(unmarshal func(any) error) error {
	var text string
	if err := unmarshal(&text); err == nil {
		return errors.New("a secret does not belong in this file: give {file: PATH}, {env: NAME} or {credential: NAME}")
	}
	type plain Secret
	if err := unmarshal((*plain)(s)); err != nil {
		return err
	}
	if s.Credential != "" {
		s.byHand = filepath.Join("secrets", s.Credential)
	}
	return nil
}

// Paths returns pointers to the secret's file paths, so that the caller can make relative ones absolute.
func (s *Secret) Paths() []*string { return []*string{&s.File, &s.byHand} }

// Check returns an error if more than one source is set, or if none is set and needed is true.
func (s Secret) Check(needed bool) error {
	given := 0
	for _, v := range []string{s.File, s.Env, s.Credential} {
		if v != "" {
			given++
		}
	}
	switch {
	case given > 1:
		return errors.New("give only one of file, env and credential")
	case given == 0 && needed:
		return errors.New("missing: {file: PATH}, {env: NAME} or {credential: NAME}")
	}
	return nil
}

// Given reports whether a source of the secret is configured.
func (s Secret) Given() bool { return s != Secret{} }

// Read returns the secret, without a file's trailing newline. Its errors name the source that was tried, unless that name may be
// the secret itself.
func (s Secret) Read() (string, error) {
	switch {
	case s.File != "":
		return readSecret(s.File)
	case s.Env != "":
		value, ok := os.LookupEnv(s.Env)
		if !ok || value == "" {
			name := s.Env
			if !ok && !usualVariable.MatchString(name) {
				name = textfile.Unnamed
			}
			return "", fmt.Errorf("secret: the environment variable %s is not set, or is empty", name)
		}
		return value, nil
	case s.Credential != "":
		dir := os.Getenv("CREDENTIALS_DIRECTORY")
		if dir != "" {
			return readSecret(filepath.Join(dir, s.Credential))
		}
		value, err := readSecret(s.byHand)
		if err != nil {
			name := s.Credential
			if _, missing := os.Lstat(s.byHand); missing != nil && !usualSecret.MatchString(name) {
				name = "NAME"
			}
			err = fmt.Errorf("this systemd credential exists only in a unit with LoadCredential=%s:%s, and the file itself cannot be read: %w",
				name, filepath.Join(strings.TrimSuffix(s.byHand, filepath.Clean(s.Credential)), name), err)
		}
		return value, err
	}
	return "", nil
}

// readAgain is Read for a service that runs. A systemd credential never changes, so it is the last choice: after the file that it was
// loaded from, which only a service of root can read, and the copy that "systemctl reload" puts into the unit's RuntimeDirectory.
func (s Secret) readAgain() (string, error) {
	if s.Credential == "" {
		return s.Read()
	}
	paths := []string{s.byHand}
	if dir, _, _ := strings.Cut(os.Getenv("RUNTIME_DIRECTORY"), ":"); dir != "" {
		paths = append(paths, filepath.Join(dir, s.Credential))
	}
	for _, path := range paths {
		if value, err := readSecret(path); err == nil {
			return value, nil
		}
	}
	return s.Read()
}

var (
	// usualSecret matches the names that the secrets have in deploy/ and on enrolled hosts.
	usualSecret = regexp.MustCompile(`^(probe|control|replication|dump|mysql|restore|aws|token|(aws|s3)-(access|secret)-key)$`)
	// usualVariable matches the name of an environment variable such as MYSQL_PWD.
	usualVariable = regexp.MustCompile(`^[A-Z][A-Z0-9]{0,14}(_[A-Z0-9]{1,15})+$`)
)

func readSecret(path string) (string, error) {
	data, err := textfile.Read(path)
	if !usualSecret.MatchString(filepath.Base(path)) {
		err = textfile.WithoutName(err) // the directory of the configuration makes a path of any word
	}
	if err != nil {
		return "", fmt.Errorf("secret: %w", err)
	}
	value := strings.TrimRight(string(data), "\r\n")
	if value == "" {
		return "", fmt.Errorf("secret: %s is empty", path)
	}
	return value, nil
}
