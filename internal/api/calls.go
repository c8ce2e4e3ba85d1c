package api

import (
	"context"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

// Status returns the status of the cluster and all products. If local is true, the contacted watcher answers, not the leader.
func (c *Client) Status(ctx context.Context, local bool) (Status, error) {
	return c.StatusOf(ctx, local, Filter{})
}

// StatusOf returns the status of the products that match wanted. If local is true, the contacted watcher answers, not the leader.
func (c *Client) StatusOf(ctx context.Context, local bool, wanted Filter) (Status, error) {
	query := wanted.query()
	if local {
		query.Set("local", "1")
	}
	out, err := get[Status](ctx, c, "/v1/status", query)
	out.Products = slices.DeleteFunc(out.Products, func(p Product) bool { return !wanted.MatchesName(p.Name) || !wanted.MatchesState(p) })
	return out, err
}

// Explain returns failoverd's diagnosis of a product, the reasons for it, and what failoverd would do.
func (c *Client) Explain(ctx context.Context, product string) (Explanation, error) {
	return get[Explanation](ctx, c, productPath(product, "explain"), nil)
}

// Doctor checks a product's servers against failoverd's requirements, such as MySQL settings and accounts.
func (c *Client) Doctor(ctx context.Context, product string) ([]Finding, error) {
	return get[[]Finding](ctx, c, productPath(product, "doctor"), nil)
}

// History returns the latest n history entries (50 if n is 0), oldest first. An empty product means all products.
func (c *Client) History(ctx context.Context, product string, n int) ([]journal.Entry, error) {
	query := url.Values{}
	if product != "" {
		query.Set("product", product)
	}
	if n > 0 {
		query.Set("n", strconv.Itoa(n))
	}
	return get[[]journal.Entry](ctx, c, "/v1/history", query)
}

// Switchover asks for a planned change of master.
func (c *Client) Switchover(ctx context.Context, product string, ask SwitchoverRequest) (PlanReply, error) {
	return call[PlanReply](ctx, c, productPath(product, "switchover"), ask, !ask.DryRun)
}

// Raise makes a slave the candidate, the replica that is promoted first. The old candidate becomes a slave.
func (c *Client) Raise(ctx context.Context, product string, ask RaiseRequest) (PlanReply, error) {
	return call[PlanReply](ctx, c, productPath(product, "raise"), ask, !ask.DryRun)
}

// Failover requests a manual failover.
func (c *Client) Failover(ctx context.Context, product string, ask FailoverRequest) (PlanReply, error) {
	return call[PlanReply](ctx, c, productPath(product, "failover"), ask, !ask.DryRun)
}

// Maintenance takes a server out of service for maintenance. If ask.End is set, it lets the server return instead.
func (c *Client) Maintenance(ctx context.Context, product string, ask MaintenanceRequest) (PlanReply, error) {
	return call[PlanReply](ctx, c, productPath(product, "maintenance"), ask, !ask.DryRun)
}

// Dead declares that a server is down for good, so that failoverd stops waiting for it.
func (c *Client) Dead(ctx context.Context, product string, ask DeadRequest) (PlanReply, error) {
	return call[PlanReply](ctx, c, productPath(product, "dead"), ask, !ask.DryRun)
}

// Rewind asks which transactions a stopped server must remove from its binary log before it starts.
func (c *Client) Rewind(ctx context.Context, ask RewindRequest) (RewindReply, error) {
	return call[RewindReply](ctx, c, "/v1/rewind", ask, false)
}

// Guard sends the long poll of a guard to the leader. The reply tells the guard whether to kill mysqld. A "no" comes only after a few
// seconds. Here and in the other reports, a value goes into the query if a watcher of 0.7.0 refuses it in the body.
func (c *Client) Guard(ctx context.Context, ask GuardRequest) (GuardReply, error) {
	path, query := "/v1/guard", ask.Disks.Query()
	if ask.RootDenied {
		query.Set("root", "denied")
	}
	for _, name := range ask.StartLoses {
		query.Add("loses", name)
	}
	if len(query) > 0 {
		path += "?" + query.Encode()
	}
	ask.Disks, ask.RootDenied, ask.StartLoses = nil, false, nil
	return call[GuardReply](ctx, c, path, ask, false)
}

// Rebuild replaces the data of ask.Server by a clone. With ask.Restored, the server was already restored from a backup and only rejoins.
func (c *Client) Rebuild(ctx context.Context, product string, ask RebuildRequest) (PlanReply, error) {
	return call[PlanReply](ctx, c, productPath(product, "rebuild"), ask, !ask.DryRun)
}

// Snapshot asks the product's dump service to take a full backup now. It does not wait for the backup.
func (c *Client) Snapshot(ctx context.Context, product string) (SnapshotReply, error) {
	return call[SnapshotReply](ctx, c, productPath(product, "snapshot"), struct{}{}, true)
}

// ReportBackups sends a dump service's backup status to the leader, and returns the leader's instructions.
func (c *Client) ReportBackups(ctx context.Context, product string, report wire.Report) (wire.Orders, error) {
	path, query := productPath(product, "copies"), url.Values{}
	if report.Schedule != nil {
		query, report.Schedule = report.Schedule.Query(), nil
	}
	if report.Restorable != nil {
		report.Restorable.AddTo(query)
		report.Restorable = nil
	}
	if report.Encryption != nil {
		report.Encryption.AddTo(query)
	}
	if !report.Stored.Empty() {
		query.Set("stored", report.Stored.String())
	}
	if !report.InSnapshot.Empty() {
		query.Set("inSnapshot", report.InSnapshot.String())
	}
	if report.Password != nil {
		report.Password.AddTo(query)
	}
	if len(query) > 0 {
		path += "?" + query.Encode()
	}
	return call[wire.Orders](ctx, c, path, report, false)
}

// ReportRestore sends the leader the progress of an automatic restore of a backup into an empty server.
func (c *Client) ReportRestore(ctx context.Context, product string, told wire.Refilling) error {
	return c.send(ctx, productPath(product, "copies/fill"), told, &Ack{}, true)
}

// RecordBackupEvent records a backup event, such as a drill, in the history.
func (c *Client) RecordBackupEvent(ctx context.Context, product string, event wire.Event) error {
	return c.post(ctx, productPath(product, "copies/event"), event)
}

// KeepIdentity records that a copy of the identity with these public keys is kept elsewhere. It is safe to retry.
func (c *Client) KeepIdentity(ctx context.Context, product string, recipients []string) error {
	return c.post(ctx, productPath(product, "copies/identity"), journal.KeptIdentity{Recipients: recipients})
}

// ShareIdentities gives the watchers private keys of a product's backups, and returns those that the caller may have. It is safe to retry.
func (c *Client) ShareIdentities(ctx context.Context, product string, given wire.Identities) (wire.Identities, error) {
	return call[wire.Identities](ctx, c, productPath(product, "copies/keys"), given, true)
}

// Brake returns the state of the global brake. The brake stops automatic failovers when many products fail at once, or on request.
func (c *Client) Brake(ctx context.Context) (Brake, error) {
	return get[Brake](ctx, c, "/v1/brake", nil)
}

// SetBrake sets the global brake on automatic failovers to on, off or watch (on when many products fail at once). It returns the new state.
func (c *Client) SetBrake(ctx context.Context, ask BrakeRequest) (Brake, error) {
	return call[Brake](ctx, c, "/v1/brake", ask, true)
}

// Plan returns the state of the plan with this ID. If the plan is still open, it first waits for its end, for at most the duration wait.
func (c *Client) Plan(ctx context.Context, id uint64, wait time.Duration) (PlanState, error) {
	query := url.Values{}
	if wait > 0 {
		query.Set("wait", wait.String())
	}
	return get[PlanState](ctx, c, "/v1/plans/"+strconv.FormatUint(id, 10), query)
}

// SetMode sets a product's mode: observe or auto.
func (c *Client) SetMode(ctx context.Context, product string, mode topology.Mode) error {
	return c.ChangeMode(ctx, product, ModeRequest{Mode: mode})
}

// ChangeMode sets a product's mode: observe or auto. It fails with Stale if ask.Epoch is set and is not the product's current epoch.
func (c *Client) ChangeMode(ctx context.Context, product string, ask ModeRequest) error {
	return c.post(ctx, productPath(product, "mode"), ask)
}

// Pause suspends automatic failovers and repairs of a product. Repairs that unblock commits continue, and the config is still published.
func (c *Client) Pause(ctx context.Context, product string, ask PauseRequest) (PauseReply, error) {
	return call[PauseReply](ctx, c, productPath(product, "pause"), ask, true)
}

// Acknowledge silences present problems of a product.
func (c *Client) Acknowledge(ctx context.Context, product string, ask AckRequest) (AckReply, error) {
	return call[AckReply](ctx, c, productPath(product, "ack"), ask, true)
}

// Resume ends a product's pause, so that automatic failovers and repairs run again.
func (c *Client) Resume(ctx context.Context, product string) (PauseReply, error) {
	return call[PauseReply](ctx, c, productPath(product, "resume"), struct{}{}, true)
}

// Inventory returns the current inventory.
func (c *Client) Inventory(ctx context.Context) (InventoryReply, error) {
	return get[InventoryReply](ctx, c, "/v1/inventory", nil)
}

// Apply adds, replaces or removes products in the inventory. It returns what changed, or what would change in a dry run.
func (c *Client) Apply(ctx context.Context, ask InventoryRequest) (InventoryChange, error) {
	return call[InventoryChange](ctx, c, "/v1/inventory", ask, !ask.DryRun)
}

// Adopt discovers the chain of a running server and returns it as an inventory. It changes nothing.
func (c *Client) Adopt(ctx context.Context, ask AdoptRequest) (AdoptReply, error) {
	return call[AdoptReply](ctx, c, "/v1/adopt", ask, false)
}

// Join adds a watcher to the Raft cluster.
func (c *Client) Join(ctx context.Context, ask JoinRequest) error {
	return c.post(ctx, "/v1/watchers", ask)
}

// Remove takes a watcher out of the cluster.
func (c *Client) Remove(ctx context.Context, id string) error {
	return c.delete(ctx, "/v1/watchers/"+url.PathEscape(id))
}

// Transfer hands the Raft leadership to another watcher. The argument is that watcher's ID, or empty for any.
func (c *Client) Transfer(ctx context.Context, to string) error {
	return c.post(ctx, "/v1/leader", TransferRequest{To: to})
}

// productPath returns the API path /v1/products/PRODUCT/WHAT.
func productPath(product, what string) string {
	return "/v1/products/" + url.PathEscape(product) + "/" + what
}

// CancelSwitchover removes a scheduled switchover.
func (c *Client) CancelSwitchover(ctx context.Context, product string) error {
	return c.delete(ctx, productPath(product, "switchover"))
}
