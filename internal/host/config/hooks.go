package config

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"
)

// Hook is a command that the leading watcher runs before or after a promotion, or when one fails.
type Hook struct {
	Name   string `yaml:"name"`
	Moment string `yaml:"moment"` // before, after or failed
	// Kinds are the kinds of promotion that the hook runs for. Empty means all.
	Kinds []string `yaml:"kinds"`
	// Command is the program and its arguments. No shell reads them.
	Command []string      `yaml:"command"`
	Timeout time.Duration `yaml:"timeout"`
	// Required is true if a failure of this "before" hook stops a switchover.
	Required bool `yaml:"required"`
}

const (
	defaultHookTimeout = 5 * time.Second
	// maxHookTimeout is far below the time after which a watcher considers itself stalled.
	maxHookTimeout = time.Minute
)

// The valid values of Hook.Moment and Hook.Kinds.
var (
	Moments    = []string{"before", "after", "failed"}
	Promotions = []string{"failover", "switchover"}
)

// checkHooks validates the hooks. place is the YAML path of the first invalid value.
func (c *Config) checkHooks() (place string, err error) {
	seen := map[string]bool{}
	for i := range c.Hooks {
		h, at := &c.Hooks[i], fmt.Sprintf("$.hooks[%d]", i)
		switch {
		case h.Name == "":
			return at, errors.New("a hook needs a name")
		case h.Moment == "" || len(h.Command) == 0:
			return at, fmt.Errorf("the hook %s needs a moment (before, after or failed) and a command", h.Name)
		case seen[h.Name]:
			return at + ".name", fmt.Errorf("two hooks have the name %q", h.Name)
		case !slices.Contains(Moments, h.Moment):
			return at + ".moment", fmt.Errorf("%q is not before, after or failed", h.Moment)
		case !filepath.IsAbs(h.Command[0]):
			return at + ".command", fmt.Errorf("%q is not the whole path of a program", h.Command[0])
		case h.Timeout < 0 || h.Timeout > maxHookTimeout:
			return at + ".timeout", fmt.Errorf("%s is not a time of up to %s", h.Timeout, maxHookTimeout)
		case h.Required && h.Moment != "before":
			return at + ".required", errors.New("only a hook with the moment \"before\" can stop a switchover")
		}
		seen[h.Name] = true
		for k, kind := range h.Kinds {
			if !slices.Contains(Promotions, kind) {
				return fmt.Sprintf("%s.kinds[%d]", at, k), fmt.Errorf("%q is not failover or switchover", kind)
			}
		}
		if len(h.Kinds) == 0 {
			h.Kinds = Promotions
		}
		h.Timeout = cmp.Or(h.Timeout, defaultHookTimeout)
	}
	return "", nil
}
