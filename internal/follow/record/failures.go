package record

import (
	"errors"
	"fmt"
	"maps"
	"slices"
)

// Failures maps each product that could not be updated to its error.
type Failures map[string]error

// maxFailuresShown keeps the error short when all products fail for one cause. It goes into the log and into reports to the watchers.
const maxFailuresShown = 5

// Err returns one error for all failures, or nil when there are none.
func (f Failures) Err() error {
	var errs []error
	for i, name := range slices.Sorted(maps.Keys(f)) {
		if i == maxFailuresShown {
			errs = append(errs, fmt.Errorf("%d of %d failed products are shown", maxFailuresShown, len(f)))
			break
		}
		errs = append(errs, fmt.Errorf("product %s: %w", name, f[name]))
	}
	return errors.Join(errs...)
}
