package api

import (
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/topology"
)

// SwitchoverRequest asks for a planned change of master.
type SwitchoverRequest struct {
	// To is the new master. Empty means the candidate.
	To     string `json:"to,omitempty"`
	Reason string `json:"reason,omitempty"`
	// If DryRun is true, the plan is returned and not run.
	DryRun bool `json:"dryRun,omitempty"`
	// AcceptDifferences lets a switchover go to a server that is not known to be equal to the master.
	AcceptDifferences bool `json:"acceptDifferences,omitempty"`
	// At is the scheduled time, zero for now. The leader at that time does the switchover if the chain is healthy and has the
	// same epoch.
	At time.Time `json:"at,omitzero"`
	// Epoch, if not 0, is the chain's epoch as the caller saw it. The request is refused as stale if it has changed, so that
	// two operators cannot switch twice.
	Epoch uint64 `json:"epoch,omitempty"`
}

// RaiseRequest asks to make a slave the candidate, the replica that is promoted first. The old candidate becomes a slave.
type RaiseRequest struct {
	Server string `json:"server"`
	Reason string `json:"reason,omitempty"`
	DryRun bool   `json:"dryRun,omitempty"`
	Epoch  uint64 `json:"epoch,omitempty"` // if not 0, the request is refused unless the epoch is still this
}

// FailoverRequest asks for a manual failover.
type FailoverRequest struct {
	// To is the new master. Empty means the replica that is best suited for promotion.
	To string `json:"to,omitempty"`
	// Reason is recorded in the history. It is required, except in a dry run.
	Reason string `json:"reason,omitempty"`
	// AcceptDataLoss allows the failover without the unreachable servers. The plan's Loss describes how much may be lost.
	AcceptDataLoss bool   `json:"acceptDataLoss,omitempty"`
	DryRun         bool   `json:"dryRun,omitempty"`
	Epoch          uint64 `json:"epoch,omitempty"` // if not 0, the request is refused unless the epoch is still this
	// Overrides is the ID of the open plan that the caller saw. It is required to override another person's plan, but not an
	// automatic one.
	Overrides uint64 `json:"overrides,omitempty"`
}

// DeadRequest is an operator's statement that a server is down for good, so that failoverd stops waiting for it.
type DeadRequest struct {
	Server string `json:"server"`
	Reason string `json:"reason,omitempty"`
	DryRun bool   `json:"dryRun,omitempty"`
	Epoch  uint64 `json:"epoch,omitempty"` // if not 0, the request is refused unless the epoch is still this
}

// MaintenanceRequest asks to take a server out of service for maintenance. If End is set, it lets the server return instead.
type MaintenanceRequest struct {
	Server string `json:"server"`
	Reason string `json:"reason,omitempty"`
	// For is the duration of the maintenance, such as "2h". When it is empty, maintenance lasts until a person ends it.
	For string `json:"for,omitempty"`
	// Shorten lets it end before a maintenance that the server is in already. Without it, that is refused.
	Shorten bool   `json:"shorten,omitempty"`
	End     bool   `json:"end,omitempty"`
	DryRun  bool   `json:"dryRun,omitempty"`
	Epoch   uint64 `json:"epoch,omitempty"` // if not 0, the request is refused unless the epoch is still this
}

// RebuildRequest asks to replace a server's data by a clone, or to let a server rejoin after a restore from backup.
type RebuildRequest struct {
	Server string `json:"server"`
	// From is the donor. When it is empty, the least important healthy server is used.
	From string `json:"from,omitempty"`
	// Restored names the snapshot that was restored into the server. The server rejoins after a check of its GTIDs. Was is its
	// UUID before the restore.
	Restored string `json:"restored,omitempty"`
	Was      string `json:"was,omitempty"`
	// Doubt says why the restored server's rows may differ from those of the others. The server is then doubted.
	Doubt string `json:"doubt,omitempty"`
	// AcceptDataLoss allows the rebuild even if it loses data. The plan's Loss describes that data.
	AcceptDataLoss bool   `json:"acceptDataLoss,omitempty"`
	Reason         string `json:"reason,omitempty"`
	DryRun         bool   `json:"dryRun,omitempty"`
	Epoch          uint64 `json:"epoch,omitempty"` // if not 0, the request is refused unless the epoch is still this
}

// ModeRequest sets a product's mode: observe or auto.
type ModeRequest struct {
	Mode  topology.Mode `json:"mode"`
	Epoch uint64        `json:"epoch,omitempty"` // if not 0, the request is refused unless the epoch is still this
}

// AckRequest asks to silence the present problems of a product.
type AckRequest struct {
	// Kind limits it to one kind of problem.
	Kind   summary.ProblemKind `json:"kind,omitempty"`
	Reason string              `json:"reason"`
	// For is how long they stay silent unless they get worse, such as "4h". The default is a day.
	For string `json:"for,omitempty"`
	// Shorten also changes the acknowledgements that last longer. Without it they stay, and a request that leaves nothing else is refused.
	Shorten bool `json:"shorten,omitempty"`
}

// AckReply has the problems that were acknowledged.
type AckReply struct {
	Problems summary.Problems `json:"problems"`
}

// PauseRequest asks to suspend automatic failovers and repairs of a product. Repairs that keep commits from waiting go on.
type PauseRequest struct {
	Reason string `json:"reason"`
	// For is the duration of the pause, such as "1h". When it is empty, the pause lasts until a person resumes the product.
	For string `json:"for,omitempty"`
	// Shorten lets it end before the pause that holds already. Without it, that is refused.
	Shorten bool   `json:"shorten,omitempty"`
	Epoch   uint64 `json:"epoch,omitempty"` // if not 0, the request is refused unless the epoch is still this
}

// PauseReply answers a request to pause or to resume.
type PauseReply struct {
	OK bool `json:"ok"`
	// Former is the pause that the request has replaced or ended, if one held.
	Former *topology.Pause `json:"former,omitempty"`
}

// BrakeRequest sets the global brake on automatic failovers to on, off or watch (on when many products fail at once).
type BrakeRequest struct {
	Mode   journal.BrakeMode `json:"mode"`
	Reason string            `json:"reason,omitempty"` // required unless Mode is watch
	// For is how long the mode lasts, such as "10m". When it is empty, the mode stays until a person changes it.
	For string `json:"for,omitempty"`
	// Shorten lets it end before the same mode that is set already. Without it, that is refused.
	Shorten bool `json:"shorten,omitempty"`
}

// PlanReply has the plan for a request such as a switchover. Accepted is true if the plan was started or scheduled, and false in a dry run.
type PlanReply struct {
	Plan     promote.Plan `json:"plan"`
	Accepted bool         `json:"accepted"`
	// Scheduled is set for a switchover at a later time.
	Scheduled *journal.Scheduled `json:"scheduled,omitempty"`
	// Overrides is the open plan that this one replaces, and Waiting the server that it waited for.
	Overrides *promote.Progress `json:"overrides,omitempty"`
	Waiting   string            `json:"waiting,omitempty"`
	// Notes are warnings for the person who confirms the plan.
	Notes []string `json:"notes"`
}

// PlanState is the progress of a plan. Open is set while it runs, and Outcome afterwards.
type PlanState struct {
	Open *promote.Progress `json:"open,omitempty"`
	// Waiting names the server that the running plan waits for. Underway is true if nothing is wrong and the step only takes time.
	Waiting  string         `json:"waiting,omitempty"`
	Underway bool           `json:"underway,omitempty"`
	Outcome  *journal.Entry `json:"outcome,omitempty"`
}

// Finished reports whether the plan has ended.
func (p PlanState) Finished() bool { return p.Outcome != nil }

// Succeeded reports whether the plan has ended successfully.
func (p PlanState) Succeeded() bool {
	return p.Outcome != nil && p.Outcome.Result == journal.ResultDone
}

// Ack is the reply to a successful request that returns no data. It is unrelated to semi-sync acknowledgements.
type Ack struct {
	OK bool `json:"ok"`
}
