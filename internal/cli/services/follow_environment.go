package services

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/failoverd/failoverd/internal/app/enroll"
	"github.com/failoverd/failoverd/internal/follow"
	"github.com/failoverd/failoverd/internal/follow/proxy"
	"github.com/failoverd/failoverd/internal/host/config"
)

// The environment variables that give a follower its token.
const (
	tokenVariable     = "FAILOVERD_TOKEN"
	tokenFileVariable = "FAILOVERD_TOKEN_FILE"
)

// followerFromEnvironment returns the configuration of a follower that has no file. Without any proxy, from hasProxy's flag or from the
// environment, it gets the usual one.
func (c *Commands) followerFromEnvironment(hasProxy bool) (follow.Config, error) {
	cfg := follow.Config{Token: config.Secret{File: c.Env(tokenFileVariable)},
		CacheDir: cmp.Or(c.Env("FAILOVERD_STATE"), "/var/lib/failoverd-follow")}
	if strings.HasPrefix(strings.TrimSpace(cfg.Token.File), "fd1/") { // the error for a missing file would print it
		return cfg, errors.New(tokenFileVariable + " holds the token itself: give a file's path, or use " + tokenVariable)
	}
	if c.Env(tokenVariable) != "" {
		if cfg.Token.Given() {
			return cfg, errors.New("give " + tokenVariable + " or " + tokenFileVariable + ", not both")
		}
		cfg.Token.Env = tokenVariable
	}
	for _, variable := range []string{"FAILOVERD_PROXY", "FAILOVERD_READERS"} {
		ports := strings.FieldsFunc(c.Env(variable), func(r rune) bool { return r == ',' || r == ' ' })
		if variable == "FAILOVERD_PROXY" && len(ports) == 0 && !hasProxy {
			ports = []string{enroll.DefaultProxy}
		}
		for _, text := range ports {
			p, err := proxy.Parse(text)
			if err != nil {
				return cfg, fmt.Errorf("%s: %w", variable, err)
			}
			if p.Zone = c.Env("FAILOVERD_ZONE"); variable == "FAILOVERD_READERS" {
				p.Writer, p.Readers = "", p.Writer
			}
			cfg.Proxies = append(cfg.Proxies, p)
		}
	}
	return cfg, nil
}
