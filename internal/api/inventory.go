package api

// InventoryReply is the current inventory.
type InventoryReply struct {
	// Inventory is YAML, as InventoryRequest takes it.
	Inventory string `json:"inventory"`
	// Products lists the names of the products in the inventory.
	Products []string `json:"products"`
}

// InventoryRequest asks to add, replace or remove products in the inventory. Products that it does not name stay as they are.
type InventoryRequest struct {
	// Inventory is YAML; see package inventory.
	Inventory string `json:"inventory"`
	// Remove names products to forget. failoverd switches semi-sync off at their servers first.
	Remove []string `json:"remove,omitempty"`
	DryRun bool     `json:"dryRun,omitempty"`
	// ReplaceData lists new servers, as PRODUCT/SERVER, that are accepted although they hold foreign data.
	ReplaceData []string `json:"replaceData,omitempty"`
	// Was, if set, is the whole inventory as the caller read it. The request is refused as stale if it has changed since, so
	// that concurrent changes do not undo each other.
	Was string `json:"was,omitempty"`
}

// InventoryChange describes what an InventoryRequest changed, or would change in a dry run.
type InventoryChange struct {
	Changed bool `json:"changed"`
	Applied bool `json:"applied"`
	// Diff has lines that start with +, - or a blank; empty when nothing changed.
	Diff string `json:"diff"`
	// Notes point out parts of the request that have no effect, or a surprising one.
	Notes []string `json:"notes"`
	// Left lists what the operator must do by hand at servers that leave the inventory.
	Left []string `json:"left,omitempty"`
	// Findings are the doctor's warnings and errors.
	Findings []Finding `json:"findings,omitempty"`
}

// AdoptRequest asks to discover the chain of a running server. The request changes nothing.
type AdoptRequest struct {
	Addr string `json:"addr"`
	// Product is the name for the discovered chain in the returned inventory.
	Product string `json:"product,omitempty"`
}

// AdoptReply has the discovered chain as an inventory, and the results of checking its servers.
type AdoptReply struct {
	// Inventory is YAML, as InventoryRequest takes it.
	Inventory string    `json:"inventory"`
	Findings  []Finding `json:"findings"`
}

// Finding is the result of checking one requirement, such as a MySQL setting, at one server.
type Finding struct {
	Product string `json:"product,omitempty"`
	Server  string `json:"server"` // its name, or host:port before it has one
	// Level is "error" when failoverd cannot keep its guarantees, "warn" when a person should know, and "ok" otherwise.
	Level string `json:"level"`
	// Check is the stable name of the check.
	Check string `json:"check"`
	// Text is a sentence for a person. Found is its first part, without the explanation of why it matters.
	Text  string `json:"text"`
	Found string `json:"found,omitempty"`
	// Fix is the SQL or the my.cnf line that repairs it, empty when there is none.
	Fix string `json:"fix,omitempty"`
}

// CheckOfProblem and a problem's kind make the Check under which "failoverd doctor" reports that problem.
const CheckOfProblem = "problem-"

// The levels of a Finding.
const (
	LevelError = "error"
	LevelWarn  = "warn"
	LevelOK    = "ok"
)
