package main

import "fmt"

// warnAboutFile prints what is doubtful in a configuration file that was accepted.
func (c *cli) warnAboutFile(warnings []error) {
	for _, warning := range warnings {
		fmt.Fprintf(c.err, "failoverd: warning: %v\n", warning)
	}
}
