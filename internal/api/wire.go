package api

import (
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// Explanation is why a chain is judged as it is, and what would be done.
type Explanation struct {
	Product string           `json:"product"`
	Verdict topology.Verdict `json:"verdict"`
	// MayAct says whether failoverd may act by itself, Why why not.
	MayAct   bool              `json:"mayAct"`
	Why      string            `json:"why,omitempty"`
	Waiting  string            `json:"waiting,omitempty"`
	Underway bool              `json:"underway,omitempty"` // what is waited for only takes its time
	Fits     []topology.Fit    `json:"fits"`               // every rule, in order
	Views    []topology.View   `json:"views"`              // one per watcher that can be asked
	Open     *promote.Progress `json:"open"`               // the open plan, nil when there is none
	// Plan is what the verdict asks for, nil when it asks for nothing.
	Plan *promote.Plan `json:"plan"`
	// Ackers acknowledge, and Acks of them must for each commit.
	Ackers []string `json:"ackers"`
	Acks   int      `json:"acks"`
	// NoFailover says why no server could be promoted if the master died now. It is empty when one could.
	NoFailover string `json:"noFailover,omitempty"`
	// Override is the command with which a person has the failover done that
	// failoverd does not do by itself, and Loss what that may lose.
	Override string        `json:"override,omitempty"`
	Loss     *promote.Loss `json:"loss,omitempty"`
	Fitness
	// Stake has a sentence for each server whose data could be replaced when failoverd acts.
	Stake []string `json:"stake,omitempty"`
	// Refill is about a server that only a copy in an object store can fill, nil when there is none.
	Refill *Refill `json:"refill,omitempty"`
}

// PlanState is how far a plan is: one of the two is set.
type PlanState struct {
	Open *promote.Progress `json:"open,omitempty"`
	// Waiting names the server that the open plan waits for. Underway says that nothing is wrong and the step only takes
	// time.
	Waiting  string         `json:"waiting,omitempty"`
	Underway bool           `json:"underway,omitempty"`
	Outcome  *journal.Entry `json:"outcome,omitempty"`
}

// Finished says whether the plan has ended.
func (p PlanState) Finished() bool { return p.Outcome != nil }

// Succeeded says whether the plan did what it was for.
func (p PlanState) Succeeded() bool {
	return p.Outcome != nil && p.Outcome.Result == journal.ResultDone
}

// InventoryReply is the inventory as it is.
type InventoryReply struct {
	// Inventory is YAML, as InventoryRequest takes it.
	Inventory string `json:"inventory"`
	// Products are the names in it.
	Products []string `json:"products"`
}

// InventoryRequest replaces the inventories of the products that it names.
type InventoryRequest struct {
	// Inventory is YAML; see package inventory.
	Inventory string `json:"inventory"`
	// Remove names products to forget. failoverd switches semi-sync off at their servers first.
	Remove []string `json:"remove,omitempty"`
	DryRun bool     `json:"dryRun,omitempty"`
	// ReplaceData names new servers, as PRODUCT/SERVER, that are taken although they hold foreign data.
	ReplaceData []string `json:"replaceData,omitempty"`
	// Was, unless empty, is the whole inventory as the caller read it: the request is stale when it is
	// another by now, so that of two changes at a time none undoes the other.
	Was string `json:"was,omitempty"`
}

// InventoryChange is what an InventoryRequest changed, or would.
type InventoryChange struct {
	Changed bool `json:"changed"`
	Applied bool `json:"applied"`
	// Diff has lines that start with +, - or a blank; empty when nothing changed.
	Diff string `json:"diff"`
	// Notes say what in the request has no effect, and what would have one.
	Notes []string `json:"notes"`
	// Left is what a person has to do at servers that leave the inventory, because failoverd cannot.
	Left []string `json:"left,omitempty"`
	// Findings are what "doctor" has to say of the servers, without what is well.
	Findings []Finding `json:"findings,omitempty"`
}

// AdoptRequest asks which chain a running server belongs to.
type AdoptRequest struct {
	Addr string `json:"addr"`
	// Product is the name that the chain gets in the answer.
	Product string `json:"product,omitempty"`
}

// AdoptReply is the chain that was found.
type AdoptReply struct {
	// Inventory is YAML, as InventoryRequest takes it.
	Inventory string    `json:"inventory"`
	Findings  []Finding `json:"findings"`
}

// JoinRequest adds a watcher.
type JoinRequest struct {
	ID   string `json:"id"`
	Raft string `json:"raft"` // host:port
}

// TransferRequest gives the leadership to a watcher. When To is empty, any watcher may take it.
type TransferRequest struct {
	To string `json:"to,omitempty"`
}

// Ack is the answer to a change that has nothing more to say.
type Ack struct {
	OK bool `json:"ok"`
}
