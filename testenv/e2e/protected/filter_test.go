package protected

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/stage"
)

func TestSwitchoversDoNotSpreadAReplicationFilter(t *testing.T) {
	d := shared(t)
	d.filter(d.slave, "'shop.ledger'")
	d.writesFlowFor(2 * time.Second)

	d.switchOver()
	d.switchOver()

	d.nothingIsLost()
	for _, s := range []*testenv.Server{d.master, d.candidate, d.dump} {
		d.getsAllWrites(s)
	}
	d.filter(d.slave, "")
	d.rebuild(d.slave)
	d.recovers()
}

// The master dies before anybody has had much time to notice. The slave has missed the same rows as its source.
func TestReplicationFilterSetJustBeforeFailoverLosesNoWrite(t *testing.T) {
	d := own(t, 4, stage.Options{})
	d.filter(d.candidate, "'shop.ledger'")
	d.writesFlow()

	d.master.Kill()

	d.await("failoverd has decided", d.decided)
	d.do(d.master.Start)
	d.writesFlow()
	d.nothingIsLost()
	require.NotEqual(t, d.candidate.Name, d.masterNow().Name)
}

func TestSwitchoverRefusesATargetWithANewReplicationFilter(t *testing.T) {
	testenv.Long(t)
	d := own(t, 4, stage.Options{})
	d.filter(d.candidate, "'shop.ledger'")
	d.writesFlow()

	out, err := d.try("switchover", d.Product, "--to", d.candidate.Name, "--yes")

	require.Error(t, err, out)
	t.Log(out)
	d.writesFlow()
	d.nothingIsLost()
}

func (d *deployment) filter(s *testenv.Server, tables string) {
	d.t.Helper()
	d.whileStopped(s, "SQL_THREAD", "CHANGE REPLICATION FILTER REPLICATE_WILD_IGNORE_TABLE = ("+tables+")")
}

func (d *deployment) rebuild(s *testenv.Server) {
	d.t.Helper()
	d.eventually("the rebuild is accepted", func(context.Context) error {
		_, err := d.try("rebuild", d.Product, s.Name, "--yes", "--wait", "0")
		return err
	})
}
