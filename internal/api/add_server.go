package api

import (
	"context"
	"net/url"

	"github.com/failoverd/failoverd/internal/topology"
)

// AddServerRequest asks to add a running MySQL server to a product's inventory. An AdmitRequest then brings it into service.
type AddServerRequest struct {
	// Name, Host, Port, Seat, Zone and Promote are the fields of the server's inventory entry. Seat, its role, is slave or dump.
	Name    string              `json:"name"`
	Host    string              `json:"host"`
	Port    int                 `json:"port"`
	Seat    topology.Seat       `json:"seat"`
	Zone    string              `json:"zone,omitempty"`
	Promote topology.Preference `json:"promote,omitempty"` // whether it should become master: prefer, neutral or never
	// ReplaceData accepts a server that holds foreign data or errant transactions.
	ReplaceData bool `json:"replaceData,omitempty"`
	// FromBackup is true if the caller restores a backup into the server between the dry run and the real request. The server then needs no
	// clone donor, and only the dry run looks for obstacles.
	FromBackup bool `json:"fromBackup,omitempty"`
	DryRun     bool `json:"dryRun,omitempty"`
}

// AddServerReply says what an AddServerRequest changed, or would change.
type AddServerReply struct {
	// Known is true if the inventory had the server already, so nothing changed. InRotation is true if it also serves clients.
	Known      bool `json:"known,omitempty"`
	InRotation bool `json:"inRotation,omitempty"`
	// Change has the diff of the inventory and the doctor's findings for the new server.
	Change InventoryChange `json:"change"`
	// Refusal is set by a dry run when the doctor found obstacles. It is the error that the real request would get.
	Refusal *Error `json:"refusal,omitempty"`
	// LosesData is true if the server holds data of its own, which a clone will overwrite.
	LosesData bool `json:"losesData,omitempty"`
}

// AdmitRequest asks for the next step, such as a clone, that brings a new server into service. Repeat it while it gets AdmissionWaiting.
type AdmitRequest struct {
	// ReplaceData lets the clone overwrite foreign data and errant transactions. It accepts no other loss.
	ReplaceData bool `json:"replaceData,omitempty"`
	// Reason is recorded in the history.
	Reason string `json:"reason,omitempty"`
}

// Admission is the progress of bringing a newly added server into service.
type Admission struct {
	State AdmissionState `json:"state"`
	// Text describes what the server waits for, or why it is blocked. Help tells the user how to unblock it.
	Text string `json:"text,omitempty"`
	Help string `json:"help,omitempty"`
	// Plan is the ID of the running plan that the server waits for, such as its clone. It is 0 when there is none.
	Plan uint64 `json:"plan,omitempty"`
	// Progress changes while a clone goes on or the server catches up. It is empty otherwise.
	Progress string `json:"progress,omitempty"`
}

// AdmissionState tells the caller of an AdmitRequest whether to ask again.
type AdmissionState string

// The states of an Admission.
const (
	AdmissionWaiting AdmissionState = "waiting"  // ask again
	AdmissionBlocked AdmissionState = "blocked"  // a person has to act
	Admitted         AdmissionState = "admitted" // the server is in rotation and has caught up
)

// AddServer adds a running MySQL server to a product's inventory. It fails with the code Stale while the product has an open plan.
func (c *Client) AddServer(ctx context.Context, product string, ask AddServerRequest) (AddServerReply, error) {
	return call[AddServerReply](ctx, c, productPath(product, "servers"), ask, !ask.DryRun)
}

// Admit takes the next step that brings a newly added server into service, such as a clone. It is safe to retry.
func (c *Client) Admit(ctx context.Context, product, server string, ask AdmitRequest) (Admission, error) {
	return call[Admission](ctx, c, productPath(product, "servers/"+url.PathEscape(server)+"/admit"), ask, false)
}
