package protected

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

func TestSwitchoversDoNotSpreadAReplicationFilter(t *testing.T) {
	d := shared(t)
	d.filter(d.Slave, "'shop.ledger'")
	d.WritesFlowFor(2 * time.Second)

	d.SwitchOver()
	d.SwitchOver()

	d.NothingIsLost()
	for _, s := range []*testenv.Server{d.Master, d.Candidate, d.Dump} {
		d.GetsAllWrites(s)
	}
	d.filter(d.Slave, "")
	d.rebuild(d.Slave)
	d.Recovers()
}

// The master dies before anybody has had much time to notice. The slave has missed the same rows as its source.
func TestReplicationFilterSetJustBeforeFailoverLosesNoWrite(t *testing.T) {
	d := shared(t)
	e2e.Spend(d.Stage) // two of its servers lack rows
	d.filter(d.Candidate, "'shop.ledger'")
	d.WritesFlow()

	d.Master.Kill()

	d.Await("failoverd has decided", d.Decided)
	d.Do(d.Master.Start)
	d.WritesFlow()
	d.NothingIsLost()
	require.NotEqual(t, d.Candidate.Name, d.MasterNow().Name)
}

func TestSwitchoverRefusesATargetWithANewReplicationFilter(t *testing.T) {
	testenv.Long(t)
	d := own(t, 4, stage.Options{})
	d.filter(d.Candidate, "'shop.ledger'")
	d.WritesFlow()

	out, err := d.Try("switchover", d.Product, "--to", d.Candidate.Name, "--yes")

	require.Error(t, err, out)
	t.Log(out)
	d.WritesFlow()
	d.NothingIsLost()
}

func (d *deployment) filter(s *testenv.Server, tables string) {
	d.T.Helper()
	d.WhileStopped(s, "SQL_THREAD", "CHANGE REPLICATION FILTER REPLICATE_WILD_IGNORE_TABLE = ("+tables+")")
}

func (d *deployment) rebuild(s *testenv.Server) {
	d.T.Helper()
	d.Eventually("the rebuild is accepted", func(context.Context) error {
		_, err := d.Try("server", "rebuild", d.Product, s.Name, "--yes", "--wait", "0")
		return err
	})
}
