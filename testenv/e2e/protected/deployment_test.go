package protected

import (
	"cmp"
	"testing"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

func TestMain(m *testing.M) { e2e.Main(m) }

// deployment is a bed under load, with the faults and checks of this package.
type deployment struct{ *e2e.Bed }

// The functions below are the shapes that the tests borrow. Tests run in the order of their files' names. One that needs a new
// deployment is the first of its shape, and one that spends it is the last, so that each shape is started once.

// four is the usual chain, and beside it a server that is in no inventory.
func four(policy ...string) stage.Options {
	spare := testenv.ServerSpec{Name: "db5", Zone: "d", Seat: testenv.Spare}
	return cuttable(stage.Options{Policy: policy, Chain: testenv.Options{Servers: append(testenv.DefaultServers(), spare)}})
}

// three has no dump slave.
func three() stage.Options {
	return cuttable(stage.Options{Chain: testenv.Options{Servers: testenv.DefaultServers()[:3]}})
}

// guardedThree has guards, and servers that write a changed page to disk as late as they can.
func guardedThree() stage.Options {
	o := three()
	o.Rewind = true
	o.Chain.Config = []string{"innodb_buffer_pool_size=256M", "loose_innodb_redo_log_capacity=256M", "innodb_idle_flush_pct=0",
		"innodb_adaptive_flushing=OFF", "innodb_max_dirty_pages_pct_lwm=0", "innodb_doublewrite_pages=128"}
	return o
}

// two has a master and a candidate. They are on loopback, where a test can listen at a server's address.
func two(policy ...string) stage.Options {
	return stage.Options{Webs: -1, Policy: policy, Chain: testenv.Options{Servers: testenv.DefaultServers()[:2]}}
}

// onDisks is a chain of four whose disks can fail, where this machine allows that. Its servers record what their sessions run.
func onDisks(policy ...string) stage.Options {
	disks := testenv.DisksWork() == nil
	return cuttable(stage.Options{Disks: disks, Policy: policy, Chain: testenv.Options{Config: testenv.RecordSessions}})
}

// borrow is a healthy deployment that earlier tests may have used.
func borrow(t *testing.T, o stage.Options) *deployment { return begin(t, e2e.Borrow(t, o)) }

// shared borrows the usual chain.
func shared(t *testing.T, policy ...string) *deployment {
	s := e2e.Borrow(t, four(policy...))
	s.Chain.At(testenv.Spare).Kill()
	return begin(t, s)
}

// own is a deployment with so many servers that no other test gets.
func own(t *testing.T, servers int, o stage.Options) *deployment {
	o.Chain.Servers = testenv.DefaultServers()[:servers]
	return begin(t, e2e.NewStage(t, cuttable(o)))
}

func begin(t *testing.T, s *stage.Stage) *deployment { return &deployment{e2e.On(t, s).UnderLoad()} }

// cuttable gives the deployment a network that can be cut. It has no web server, for the bed's load takes that one's place.
func cuttable(o stage.Options) stage.Options {
	o.Webs = -1
	o.Chain.Network = cmp.Or(o.Chain.Network, testenv.Netns)
	if testenv.NetnsWorks() != nil {
		o.Chain.Network = testenv.Proxied
	}
	return o
}
