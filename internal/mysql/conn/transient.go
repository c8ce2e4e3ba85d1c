package conn

import "slices"

// TransientErrors are MySQL's errors for a server that ran out of disk, memory, connections or time, or was interrupted. They say nothing
// of the statement's object, and another try may succeed.
var TransientErrors = []uint16{3, 1021, 1030, 1037, 1038, 1040, 1041, 1053, 1114, 1205, 1206, 1213, 1317, 3024}

// IsTransient reports whether number is one of TransientErrors.
func IsTransient(number uint16) bool { return slices.Contains(TransientErrors, number) }
