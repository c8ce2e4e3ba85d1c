package systemd

import (
	"os"
	"strings"
)

// ReadEnvironmentFile returns the variables of a file for EnvironmentFile= (systemd.exec(5)). A value may be in quotes, and a
// backslash continues a line. Other escapes are not resolved.
func ReadEnvironmentFile(path string) (map[string]string, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	env := map[string]string{}
	for line := range strings.Lines(strings.ReplaceAll(string(text), "\\\n", "")) {
		name, value, ok := strings.Cut(strings.TrimSpace(line), "=")
		if !ok || strings.HasPrefix(name, "#") || strings.HasPrefix(name, ";") {
			continue
		}
		value = strings.TrimSpace(value)
		if n := len(value); n >= 2 && value[0] == value[n-1] && (value[0] == '"' || value[0] == '\'') {
			value = value[1 : n-1]
		}
		env[strings.TrimSpace(name)] = value
	}
	return env, nil
}
