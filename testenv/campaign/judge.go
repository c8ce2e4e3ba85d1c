package campaign

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/campaign/check"
	"github.com/failoverd/failoverd/testenv/ledger"
)

const (
	// registerTimeout bounds the judgement of one register.
	registerTimeout = 2 * time.Second
	// applyAtMost bounds the wait for each replica to execute what the final master has.
	applyAtMost = 40 * time.Second
)

// judge holds what the clients were told against the final master and the journal. The load has ended.
func (r *run) judge(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, judgeAtMost)
	defer cancel()
	status, err := r.scene.Status(ctx)
	if err != nil {
		return fmt.Errorf("judge: %w", err)
	}
	master := r.scene.Master(ctx)
	if master == nil {
		return errors.New("judge: no master is known")
	}
	history, err := r.scene.history(ctx)
	if err != nil {
		return fmt.Errorf("judge: %w", err)
	}
	straighten(history, r.record.At)
	r.logs.history = history
	r.countPromotions(history)
	if err := r.judgeRows(ctx, master, reigns(r.scene.seats[topology.Master], history)); err != nil {
		return fmt.Errorf("judge: %w", err)
	}
	r.judgeReadings()
	r.record.Registers = check.JudgeRegisters(r.load.operations, registerTimeout)
	if keys := r.record.Registers.Violated; len(keys) > 0 {
		r.breakf("the registers %v were not linearizable", keys)
	}
	if err := r.judgeBank(ctx, master); err != nil {
		return fmt.Errorf("judge: %w", err)
	}
	return r.compareReplicas(ctx, master, status)
}

func (r *run) countPromotions(history []journal.Entry) {
	harmless := r.Fault.Promotions.Max == 0
	for _, e := range history {
		if e.Result != journal.ResultDone && opening(e) < 0 {
			continue
		}
		switch promote.Kind(e.What) {
		case promote.Rebuild:
			r.record.Rebuilds++
		case promote.Failover:
			r.record.Failovers++
			r.record.Promotions++
		case promote.Switchover:
			r.record.Promotions++
			if r.Fault.MasterToo && e.To == r.scene.seats[topology.Candidate] {
				r.record.Expected.Max++
				harmless = false
			}
		}
	}
	if !r.record.asExpected() {
		r.breakf("%d promotions instead of %s", r.record.Promotions, r.record.Expected)
	}
	if harmless && r.record.Failovers > 0 {
		r.breakf("%d failovers at a harmless fault", r.record.Failovers)
	}
}

// opening is the phase in which a plan opened its target, -1 when it did not. One that was overtaken by its new
// master's death did, or may have: a server that dies at that moment says no more, and the phase that follows is it.
func opening(e journal.Entry) int {
	if !promote.Kind(e.What).Promotes() {
		return -1
	}
	opened := slices.IndexFunc(e.Phases, func(n promote.Note) bool {
		return n.Step == promote.Step{Goal: promote.Writable, Server: e.To}.String()
	})
	if opened < 0 && e.Result == journal.ResultSuperseded {
		return len(e.Phases)
	}
	return opened
}

// straighten takes a wrong clock out of a history that began after a moment and ends now.
func straighten(history []journal.Entry, began time.Time) {
	for i := range history {
		switch at := &history[i].At; {
		case at.Before(began.Add(-clockSkew / 2)):
			*at = at.Add(clockSkew)
		case at.After(time.Now().Add(clockSkew / 2)):
			*at = at.Add(-clockSkew)
		}
	}
}

// reigns are the first master's and those of every plan that opened another, finished or not. The journal says when a
// plan was accepted and when it ended, and how long each step took; what passed between the steps it does not say.
func reigns(first string, history []journal.Entry) []check.Reign {
	out := []check.Reign{{Server: first}}
	for _, e := range history {
		opened := opening(e)
		if opened < 0 {
			continue
		}
		r := check.Reign{Epoch: e.Epoch, Server: e.To, Early: e.At.Add(-time.Duration(e.Ms) * time.Millisecond), Opened: e.At}
		for i, phase := range e.Phases {
			took := time.Duration(phase.Ms) * time.Millisecond
			switch {
			case i < opened:
				r.Early = r.Early.Add(took)
			case i > opened:
				r.Opened = r.Opened.Add(-took)
			}
		}
		out = append(out, r)
	}
	return out
}

// judgeRows compares the rows in the ledger with the acknowledgements.
func (r *run) judgeRows(ctx context.Context, master *testenv.Server, reigns []check.Reign) error {
	names, err := serverNames(ctx, r.scene.Chain)
	if err != nil {
		return err
	}
	result, err := master.DB().QueryContext(ctx, "SELECT id, server FROM shop."+r.load.ledgerTable())
	if err != nil {
		return err
	}
	defer result.Close()
	var ids []string
	stamped := map[string]string{}
	for result.Next() {
		var id, uuid string
		if err := result.Scan(&id, &uuid); err != nil {
			return err
		}
		ids, stamped[id] = append(ids, id), names[uuid]
	}
	if err := result.Err(); err != nil {
		return err
	}
	inserts, deletions := r.load.inserts.Writes(), r.load.deletions.Writes()
	for i, w := range inserts { // the server's own name counts more than the address that the client used
		if server := stamped[w.ID]; server != "" {
			inserts[i].Server = server
		}
	}
	r.record.Verdict = ledger.Judge(inserts, deletions, ids)
	for _, flaw := range []struct {
		ids  []string
		what string
	}{{r.record.Lost, "acknowledged writes are lost"}, {r.record.Phantom, "refused or unknown rows are there"},
		{r.record.Duplicated, "rows are there more than once"}, {r.record.Resurrected, "deleted rows are there"}} {
		if len(flaw.ids) > 0 {
			r.breakf("%d %s: %v", len(flaw.ids), flaw.what, flaw.ids[:min(5, len(flaw.ids))])
		}
	}
	for _, d := range check.DualAckers(slices.Concat(inserts, deletions), reigns) {
		r.record.DualAckers = append(r.record.DualAckers, d.String())
	}
	if n := len(r.record.DualAckers); n > 0 {
		r.breakf("%d writes were acknowledged by a server that was not the master: %s", n, r.record.DualAckers[0])
	}
	for _, w := range r.webs {
		own := inserts.Where(func(x ledger.Write) bool { return x.Client == w.name })
		if outage := own.Outage(r.began); outage > 0 && r.Workload != Idle {
			ms := outage.Milliseconds()
			if r.record.OutageMs == nil || ms > *r.record.OutageMs {
				r.record.OutageMs = &ms
			}
		}
	}
	return nil
}

func serverNames(ctx context.Context, c *testenv.Chain) (map[string]string, error) {
	names := map[string]string{}
	for _, s := range c.Servers {
		var uuid string
		if err := s.DB().QueryRowContext(ctx, "SELECT @@server_uuid").Scan(&uuid); err != nil {
			return nil, fmt.Errorf("%s: %w", s.Name, err)
		}
		names[uuid] = s.Name
	}
	return names, nil
}

func (r *run) judgeReadings() {
	readings := r.store.read()
	for _, w := range r.webs {
		readings = append(readings, w.read()...)
	}
	for _, regression := range check.Regressions(readings) {
		r.record.EpochRegressions = append(r.record.EpochRegressions, regression.String())
		r.breakf("%s", regression)
	}
}

func (r *run) judgeBank(ctx context.Context, master *testenv.Server) error {
	findings, err := r.load.bank.Judge(ctx, master, r.load.inserts.Writes())
	r.record.Broken, r.record.Transfers = append(r.record.Broken, findings...), r.load.bank.Acked()
	return err
}

// compareReplicas holds every server in rotation against the master, once it has executed what the master has.
func (r *run) compareReplicas(ctx context.Context, master *testenv.Server, status api.Product) error {
	executed, err := master.Executed(ctx)
	if err != nil {
		return err
	}
	// A change that nobody acknowledged may be there or not, but alike everywhere.
	tables := append(r.load.tables(), changedTable(r.Run))
	for _, s := range status.Servers {
		server := r.scene.Chain.Server(s.Name)
		if s.Standing != topology.In || server == master {
			continue
		}
		applying, cancel := context.WithTimeout(ctx, max(applyAtMost, r.Fault.Returning))
		err := server.AwaitApplied(applying, executed)
		cancel()
		if err != nil {
			r.breakf("%s is in rotation and does not catch up: %v", s.Name, err)
			continue
		}
		if err := ledger.SameData(ctx, master, server, tables...); errors.Is(err, ledger.ErrDifferent) {
			r.breakf("%s is in rotation, but %v", s.Name, err)
		} else if err != nil {
			return err
		}
	}
	return nil
}
