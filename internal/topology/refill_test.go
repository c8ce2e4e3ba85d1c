package topology

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// deserted is a chain of three of which only c is left, in quarantine and on a new disk.
func deserted() Case {
	mark := gtidset.Span(uuidOf(0), 1, 9)
	c := Case{Watchers: 3, Chain: Chain{Product: "shop", Epoch: 3, Mode: Auto, Policy: DefaultPolicy(), HighWater: mark, Ackers: []string{"b"},
		Servers: []Server{
			{Name: "a", Seat: Master, Standing: In, UUID: uuidOf(0)}, {Name: "b", Seat: Candidate, Standing: In, UUID: uuidOf(1)},
			{Name: "c", Seat: Slave, Standing: Quarantined, UUID: uuidOf(2)}}}}
	renewed := Facts{UUID: uuidOf(7), Version: "9.7.4", ReadOnly: true, SuperReadOnly: true, Executed: gtidset.Span(uuidOf(7), 1, 3)}
	for _, name := range []string{"w1", "w2", "w3"} {
		c.Views = append(c.Views, View{Watcher: name, Product: "shop", Sightings: map[string]Sighting{
			"a": {Server: "a", Contact: Refused, Unanswered: 1e10}, "b": {Server: "b", Contact: Silent, Unanswered: 1e10},
			"c": {Server: "c", Contact: Answered, Facts: &renewed}}})
	}
	return c
}

// seeing has all watchers see the server so.
func seeing(c *Case, name string, s Sighting) {
	for _, v := range c.Views {
		v.Sightings[name] = s
	}
}

func TestAutoRestoreChoosesAnEmptyServerWithoutDonor(t *testing.T) {
	mark := gtidset.Span(uuidOf(0), 1, 9)
	holds := func(change func(*Facts)) func(*Case) {
		return func(c *Case) {
			f := *c.Views[0].Sightings["c"].Facts
			change(&f)
			seeing(c, "c", Sighting{Contact: Answered, Facts: &f})
		}
	}
	master := Facts{UUID: uuidOf(0), Version: "9.7.4", Executed: mark}
	for name, c := range map[string]struct {
		change  func(*Case)
		none    bool
		against string
		resumes bool
		prepare bool
	}{
		"an empty server in quarantine":       {change: func(*Case) {}},
		"an empty one leaves rotation first":  {change: func(c *Case) { c.Chain.Servers[2].Standing = In }, prepare: true},
		"it forgets its source first":         {change: holds(func(f *Facts) { f.Link = &Link{IO: Connecting} }), prepare: true},
		"it returns from a failed mastership": {change: func(c *Case) { c.Chain.Servers[2].Standing = Out }, prepare: true},
		"a new one that the journal has as it is": {change: holds(func(f *Facts) {
			f.UUID, f.Executed = uuidOf(2),
				gtidset.Span(uuidOf(2), 1, 3)
		})},
		"it holds what another server gave": {change: holds(func(f *Facts) { f.Executed = f.Executed.Union(gtidset.Span(uuidOf(0), 1, 2)) }),
			against: "c holds 5 transactions, and a backup is restored only into an empty server: start c on an empty data directory",
			resumes: true},
		"what it received and did not execute counts": {change: holds(func(f *Facts) { f.Link = &Link{Received: gtidset.Span(uuidOf(5), 1, 2)} }),
			against: "c holds 5 transactions", resumes: true},
		"another server's copy broke off": {change: holds(func(f *Facts) { f.Clone = &Clone{State: CloneFailed, Emptied: true} }),
			against: "was not completed"},
		"it is open": {change: holds(func(f *Facts) { f.ReadOnly, f.SuperReadOnly = false, false }),
			against: "c is writable"},
		"the mode is observe": {change: func(c *Case) { c.Chain.Mode = Observe }, against: "mode is observe"},
		"it is paused": {change: func(c *Case) { c.Chain.Pause = &Pause{Actor: "ann", Reason: "move"} },
			against: "failoverd resume shop"},
		"the policy asks a person":       {change: func(c *Case) { c.Chain.Policy.Rebuild = RebuildAsk }, none: true},
		"a person has it in maintenance": {change: func(c *Case) { c.Chain.Servers[2].Standing = Maintenance }, none: true},
		"it is whole and in rotation": {change: func(c *Case) {
			c.Chain.Servers[2].Standing = In
			holds(func(f *Facts) { f.UUID, f.Executed = uuidOf(2), mark })(c)
		}, none: true},
		"it does not answer":       {change: func(c *Case) { seeing(c, "c", Sighting{Contact: Refused}) }, none: true},
		"it is the master":         {change: func(c *Case) { c.Chain.Servers[0].Seat, c.Chain.Servers[2].Seat = Slave, Master }, none: true},
		"the master can be copied": {change: func(c *Case) { seeing(c, "a", Sighting{Contact: Answered, Facts: &master}) }, none: true},
		"the master is of a new series": {change: func(c *Case) {
			f := master
			f.Version = "8.4.3"
			seeing(c, "a", Sighting{Contact: Answered, Facts: &f})
		}},
		"with a master the rules decide who leaves rotation": {change: func(c *Case) {
			c.Chain.Servers[2].Standing = In
			f := master
			f.Version = "8.4.3"
			seeing(c, "a", Sighting{Contact: Answered, Facts: &f})
		}, none: true},
	} {
		t.Run(name, func(t *testing.T) {
			situation := deserted()
			c.change(&situation)
			r, found := situation.Assess().AutoRestore()
			require.Equal(t, !c.none, found, "%+v", r)
			if c.none {
				return
			}
			assert.Equal(t, "c", r.Server)
			assert.Contains(t, r.Against, c.against)
			assert.Equal(t, c.against == "", r.Against == "", r.Against)
			assert.Equal(t, c.resumes, r.Resumes)
			assert.Equal(t, c.prepare, r.Prepare)
		})
	}
}

func TestAutoRestoreGoesThroughItsStages(t *testing.T) {
	ordered := func(c *Case) { c.Chain.Servers[2].Restoring = uuidOf(7) }
	hasData := func(c *Case) { c.Views[0].Sightings["c"].Facts.Executed = gtidset.Span(uuidOf(0), 1, 5) }
	reported := func(c *Case) { c.Backups.Server, c.Backups.UUID = "c", uuidOf(7) }
	restored := func(c *Case) { hasData(c); reported(c); c.Backups.Restored = "S" }
	newDisk := func(c *Case) { c.Views[0].Sightings["c"].Facts.UUID = uuidOf(8) }
	paused := func(c *Case) { c.Chain.Pause = &Pause{} }
	expect := func(name string, want RestoreStage, changes ...func(*Case)) {
		c := deserted()
		c.Backups = Backups{Ready: true, NoDonorFor: restoreAfter}
		for _, change := range changes {
			change(&c)
		}
		_, got := c.Assess().RestoreStage()
		assert.Equal(t, want, got, name)
		assert.Equal(t, want == RestoreDue || want == RestoreDone, Judge(c).Rule == RuleServerRefill, name)
	}
	expect("the journal comes first", RestoreDue)
	expect("there is no backup", RestoreNone, func(c *Case) { c.Backups.Ready = false })
	expect("a donor may be back soon", RestoreNone, func(c *Case) { c.Backups.NoDonorFor-- })
	expect("the journal has the order", RestoreRequested, ordered)
	expect("the order was for another disk", RestoreDue, func(c *Case) { c.Chain.Servers[2].Restoring = uuidOf(6) })
	expect("a pause stops it", RestoreNone, ordered, paused)
	expect("it goes on while the binary log is replayed", RestoreRequested, ordered, hasData)
	expect("data that no restore brought", RestoreNone, hasData)
	expect("an earlier release began it", RestoreDue, hasData, reported)
	expect("it is restored", RestoreDone, ordered, restored)
	expect("a report ends no quarantine without an order", RestoreNone, restored)
	expect("the report is about another disk", RestoreNone, ordered, restored, newDisk)
}

func TestCloneWaitsUntilARestoreHasEnded(t *testing.T) {
	c := deserted()
	c.Chain.Servers[2].Restoring, c.Backups.MayHaveOrder = uuidOf(7), true
	assert.Empty(t, c.BeingRestored(), "a person may do what the dump service does not")
	seeing(&c, "a", Sighting{Contact: Answered, Facts: &Facts{UUID: uuidOf(0), Version: "9.7.4", Executed: c.Chain.HighWater}})
	assert.Equal(t, "c", c.BeingRestored(), "it may have begun a moment ago")
	c.Backups = Backups{Server: "c", Running: true}
	assert.Equal(t, "c", c.BeingRestored())
	c.Backups.Running = false
	assert.Empty(t, c.BeingRestored())
}
