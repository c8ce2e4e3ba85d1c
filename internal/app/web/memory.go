package web

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/google/renameio/v2"
	"github.com/hashicorp/go-hclog"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/pki"
)

// memoryFile is the name of the file in the state directory.
const memoryFile = "enrollment.json"

// memory is what a follower needs to start without the watchers. The token is not in it. Neither is the certificate: whoever could take
// it also gives a new one.
type memory struct {
	Key      string   `json:"key"`
	CA       string   `json:"ca"`
	Watchers []string `json:"watchers"`
	// PublicKeys is empty until the watchers have taken the token, and after they have refused it.
	PublicKeys string `json:"publicKeys,omitempty"`
}

// recall returns what dir holds for the token's installation.
func recall(dir string, token api.Token, logger hclog.Logger) memory {
	var m memory
	if dir == "" {
		return memory{}
	}
	text, err := os.ReadFile(filepath.Join(dir, memoryFile))
	if err == nil {
		err = json.Unmarshal(text, &m)
	}
	if err == nil {
		_, err = pki.ParseKey([]byte(m.Key))
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		logger.Warn("enrollment file not usable, the watchers are asked", "file", filepath.Join(dir, memoryFile), "error", err)
	}
	if err != nil || api.Pin([]byte(m.CA)) != token.Pin {
		return memory{}
	}
	return m
}

// save writes the file atomically. A failure is only logged, for the follower runs without it.
func (m memory) save(dir string, logger hclog.Logger) {
	if dir == "" {
		return
	}
	text, err := json.Marshal(m)
	if err == nil {
		err = renameio.WriteFile(filepath.Join(dir, memoryFile), text, 0o600, renameio.WithTempDir(dir))
	}
	if err != nil {
		logger.Warn("enrollment not saved, so the next start needs the watchers", "error", err)
	}
}

// checkWritable creates dir, and returns an error if this process cannot write there.
func checkWritable(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	probe, err := os.CreateTemp(dir, ".probe")
	if err != nil {
		return err
	}
	return errors.Join(probe.Close(), os.Remove(probe.Name()))
}
