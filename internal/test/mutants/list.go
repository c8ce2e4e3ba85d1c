package mutants

import "slices"

// All is every deliberate defect.
var All = slices.Concat(decisions, steps, watchers, backups, slow, sites)
