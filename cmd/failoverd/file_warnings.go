package main

import "fmt"

// printConfigWarnings prints the warnings about a valid configuration file to standard error.
func (c *cli) printConfigWarnings(warnings []error) {
	for _, warning := range warnings {
		fmt.Fprintf(c.err, "failoverd: warning: %v\n", warning)
	}
}
