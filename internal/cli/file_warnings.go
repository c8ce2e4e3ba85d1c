package cli

import "fmt"

// PrintConfigWarnings prints the warnings about a valid configuration file to standard error.
func (c *Kit) PrintConfigWarnings(warnings []error) {
	for _, warning := range warnings {
		fmt.Fprintf(c.Err, "failoverd: warning: %v\n", warning)
	}
}
