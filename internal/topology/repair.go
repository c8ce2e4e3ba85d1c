package topology

// Repair says how "doctor --fix" meets a requirement at a running server.
type Repair struct {
	Kind RepairKind
	// Variable and Value are what the kinds that persist set.
	Variable, Value string
	// Note is shown with the repair. For Manual it is the reason why a person has to do it.
	Note string
}

// RepairKind is a way to repair. The statements are in package doctor.
type RepairKind int

// The kinds of repair.
const (
	Manual RepairKind = iota
	Persist
	PersistWithApplierStopped
	PersistForNextStart
	KeepRelayLog
	ShortenNetTimeout
	ShortenHeartbeat
	MakeLossless
	CreateHeartbeatTable
)

var needsRestart = manualRepair("it needs my.cnf and a restart")

func manualRepair(reason string) Repair { return Repair{Kind: Manual, Note: reason} }

func persistRepair(variable, value string) Repair {
	return Repair{Kind: Persist, Variable: variable, Value: value}
}
