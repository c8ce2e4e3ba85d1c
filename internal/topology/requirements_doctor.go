package topology

// doctorRequirements are the rows of Requirements that no role depends on and that doctor alone checks.
var doctorRequirements = []Requirement{}
