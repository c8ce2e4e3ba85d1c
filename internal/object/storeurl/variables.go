package storeurl

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/host/textfile"
	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/object/azure"
	"github.com/failoverd/failoverd/internal/object/gcs"
)

var variableNames = map[object.Scheme][]string{object.Google: gcs.Variables, object.Azure: azure.Variables}

// VariablesFile returns the file that gives a vendor's variables to the services and to root's commands, one NAME=VALUE a line.
func VariablesFile(scheme object.Scheme) string { return "/etc/failoverd/" + string(scheme) + ".env" }

// InEnvironment returns those of a vendor's variables that are set, if they name credentials.
func InEnvironment(scheme object.Scheme) map[string]string {
	set := map[string]string{}
	for _, name := range variableNames[scheme] {
		if value := strings.TrimSpace(os.Getenv(name)); value != "" {
			set[name] = value
		}
	}
	if !slices.ContainsFunc(slices.Collect(maps.Keys(set)), func(name string) bool { return !slices.Contains(azure.Qualifiers, name) }) {
		clear(set)
	}
	return set
}

// IsVendorsVariable reports whether NAME=VALUE is for Google or Azure. Azure's SDK reads more variables than the file may have.
func IsVendorsVariable(pair string) bool {
	name, _, _ := strings.Cut(pair, "=")
	return strings.HasPrefix(name, "AZURE_") || slices.Contains(gcs.Variables, name)
}

// readVariables returns a vendor's variables from the environment or, if that has none, from the file.
func readVariables(scheme object.Scheme, file string) (map[string]string, error) {
	set := InEnvironment(scheme)
	if len(set) > 0 {
		return set, nil
	}
	text, err := textfile.Read(file)
	if errors.Is(err, fs.ErrNotExist) {
		return set, nil
	} else if err != nil {
		return nil, fmt.Errorf("the store's credentials: %w", err)
	}
	for i, line := range strings.Split(string(text), "\n") {
		name, value, _ := strings.Cut(strings.TrimPrefix(strings.TrimSpace(line), "export "), "=")
		switch name = strings.TrimSpace(name); {
		case name == "" || name[0] == '#' || name == "AZURE_SUBSCRIPTION_ID": // it comes with a service principal's
		case !slices.Contains(variableNames[scheme], name):
			return nil, fmt.Errorf("%s, line %d: want NAME=VALUE with one of %s", file, i+1, strings.Join(variableNames[scheme], ", "))
		default:
			set[name] = strings.Trim(value, ` "'`)
		}
	}
	return set, nil
}
