package topology

// Repair describes how "doctor --fix" makes a running server meet a requirement.
type Repair struct {
	Kind RepairKind
	// Variable and Value are the system variable and its new value, for the kinds that use SET PERSIST.
	Variable, Value string
	// UntilRestart makes PersistWithApplierStopped use SET GLOBAL, for a variable that must not be persisted.
	UntilRestart bool
	// Note is shown with the repair. For Manual it is the reason why a person has to do it.
	Note string
}

// RepairKind is a way to repair. The statements are in package doctor.
type RepairKind int

// The kinds of repair.
const (
	Manual  RepairKind = iota // left to the operator
	Persist                   // SET PERSIST
	PersistWithApplierStopped
	PersistForNextStart
	KeepRelayLog
	ShortenNetTimeout
	ShortenHeartbeat
	MakeLossless
	CreateHeartbeatTable
)

// needsRestart is the Repair of a setting that only an operator can change, in my.cnf.
var needsRestart = manualRepair("it needs my.cnf and a restart")

// manualRepair returns a Repair that is left to the operator, for the given reason.
func manualRepair(reason string) Repair { return Repair{Kind: Manual, Note: reason} }

// persistRepair returns a Repair that sets the variable with SET PERSIST.
func persistRepair(variable, value string) Repair {
	return Repair{Kind: Persist, Variable: variable, Value: value}
}
