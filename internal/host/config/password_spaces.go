package config

import (
	"fmt"
	"strings"
)

// SpaceWarnings returns a warning if the secret begins or ends with white space. The space may belong to the secret, so it is not removed.
// key names the setting in the configuration.
func (s Secret) SpaceWarnings(key string) []error {
	if value, err := s.Read(); err != nil || value == strings.TrimSpace(value) {
		return nil
	}
	return []error{fmt.Errorf("%s begins or ends with white space, which counts as a part of it: remove it if MySQL refuses the login", key)}
}
