// Package app builds adapters from the configuration, for the commands and for the services in its subpackages. The package must not hold
// decisions about a chain or a backup.
package app

import (
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/host/printable"
)

// ConfigError is an error caused by a wrong value in a configuration file or a flag. Commands exit with "wrong usage" for it.
type ConfigError struct{ Err error }

func (e *ConfigError) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *ConfigError) Unwrap() error { return e.Err }

// NewLogger returns the logger of a service, which writes to out with times in UTC.
func NewLogger(cfg config.Log, out io.Writer) (hclog.Logger, error) {
	level := hclog.LevelFromString(cfg.Level)
	if cfg.Level != "" && level == hclog.NoLevel {
		return nil, &ConfigError{fmt.Errorf("log.level %q is not debug, info, warn or error", cfg.Level)}
	}
	return hclog.New(&hclog.LoggerOptions{Name: "failoverd", Level: level, JSONFormat: cfg.JSON,
		Output:     &printable.Writer{To: out, HidesSecrets: true},
		TimeFormat: "2006-01-02T15:04:05.000Z07:00", TimeFn: func() time.Time { return time.Now().UTC() }}), nil
}
