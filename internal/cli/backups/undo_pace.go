package backups

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/app/dump"
	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// pacePatience is how long a replica may take for one batch, before the undo goes on without it.
const pacePatience = time.Minute

// pacer keeps the batches of an undo from running ahead of the candidate. Without watchers it follows the dump slave. Without either, it
// rests as long as each batch took.
type pacer struct {
	*undoRun
	master   mysql.Config
	name     string
	replica  *conn.Session
	previous gtidset.Set
	began    bool
}

// wait lets the replica apply one batch while the master writes the next.
func (p *pacer) wait(ctx context.Context, gtid gtidset.Set, took time.Duration) {
	if !p.began {
		p.began = true
		p.connect(ctx)
	}
	for since, applied := time.Now(), false; p.replica != nil && !applied; {
		answer, err := p.replica.Lines(ctx, "wait", fmt.Sprintf("SELECT WAIT_FOR_EXECUTED_GTID_SET('%s', 1)", p.previous))
		applied = slices.Equal(answer, []string{"0"})
		if err == nil && !applied && time.Since(since) > pacePatience {
			err = errors.New("it has not applied a batch within a minute")
		}
		if err != nil {
			if p.close(); ctx.Err() == nil {
				p.line.End()
				fmt.Fprintf(p.Err, "failoverd: warning: the undo no longer waits for %s, and goes on at half its speed: %v\n", p.name, err)
			}
		} else if !applied {
			p.line.Show("waiting for " + p.name + " to apply the last batch")
		}
	}
	if p.previous = gtid; p.replica == nil {
		retry.Sleep(ctx, took)
	}
}

func (p *pacer) connect(ctx context.Context) {
	login, addr := p.master, ""
	if p.byWatchers {
		if candidate, err := p.serverInSeat(ctx, p.choice.request.Repository.Product, topology.Candidate); err == nil && candidate.Up {
			p.name, addr = candidate.Name, candidate.Addr()
		}
	}
	if p.service != nil && addr == "" {
		p.name, addr = p.service.Server.Name, p.service.Server.Addr
	}
	if addr == "" || addr == p.into {
		return
	}
	if login.Addr = addr; p.service != nil {
		if own, err := dump.LoginAt(*p.service, addr); err == nil {
			login = own
		}
	}
	patient := login.Login()
	patient.Timeout = 10 * time.Second
	p.replica = conn.Open(ctx, patient, conn.ForReading)
}

func (p *pacer) close() {
	if p.replica != nil {
		p.replica.Close()
	}
	p.replica = nil
}
