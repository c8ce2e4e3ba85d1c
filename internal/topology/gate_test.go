package topology

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

func uuidOf(i int) string { return fmt.Sprintf("%08d-0000-4000-8000-000000000000", i+1) }

// drawReplacement is an order in a chain in any state. Each server holds some of what the
// first one committed, and perhaps something of its own.
func drawReplacement(t *rapid.T) Replacement {
	n := rapid.IntRange(2, 5).Draw(t, "servers")
	flag := func(what string) bool { return rapid.IntRange(0, 11).Draw(t, what) == 11 }
	r := Replacement{Chain: Chain{Product: "shop", Epoch: 1, Policy: DefaultPolicy()}, Facts: map[string]Facts{}}
	committed := rapid.Int64Range(1, 9).Draw(t, "committed")
	r.Chain.HighWater = gtidset.Span(uuidOf(0), 1, committed)
	for i := range n {
		s := Server{Name: string(rune('a' + i)), Seat: Slave, Standing: rapid.SampledFrom([]Standing{In, In, In, Out, Quarantined, Maintenance}).
			Draw(t, "standing")}
		if i == 0 {
			s.Seat, s.Standing = Master, In
		}
		if flag("was being rebuilt") {
			s.CloneMark = "none"
		}
		r.Chain.Servers = append(r.Chain.Servers, s)
		if flag("away") {
			continue
		}
		f := Facts{UUID: uuidOf(i), Version: "9.7.4", Executed: r.Chain.HighWater}
		if flag("lacks something") {
			f.Executed = gtidset.Span(uuidOf(0), 1, rapid.Int64Range(0, committed).Draw(t, "holds"))
		}
		if i > 0 {
			f.Link = &Link{SQL: On, IO: On}
			if flag("errant") {
				f.Executed = f.Executed.Union(gtidset.Span(uuidOf(i), 1, 2))
			}
			if flag("delayed") {
				f.Link.Delay = 1
			}
			if flag("filtered") {
				f.Partial = []string{"replicate_do_db"}
			}
		}
		if flag("not InnoDB") {
			f.ForeignTables = []string{"shop.log (MyISAM)"}
		}
		if flag("copying") {
			f.Clone = &Clone{State: rapid.SampledFrom([]string{CloneInProgress, CloneCompleted, CloneFailed}).Draw(t, "clone"), Begun: "then"}
			f.Clone.Emptied = f.Clone.State != CloneCompleted && flag("emptied")
		}
		r.Facts[s.Name] = f
	}
	names := rapid.SampledFrom(r.Chain.Servers)
	r.Target, r.Source = names.Draw(t, "target").Name, names.Draw(t, "source").Name
	if rapid.Bool().Draw(t, "saved") {
		r.Saved = r.Facts[r.Target].Executed
	}
	return r
}

// TestRebuildNeverReducesTheCopiesOfATransaction: whatever the chain is like, an order that nothing speaks
// against leaves every transaction where it is to be had, and rows as well.
func TestRebuildNeverReducesTheCopiesOfATransaction(t *testing.T) {
	allowed := 0
	rapid.Check(t, func(t *rapid.T) {
		r := drawReplacement(t)
		if len(r.Objections()) > 0 {
			return
		}
		allowed++
		source, target := r.Facts[r.Source], r.Facts[r.Target]
		require.NotEqual(t, r.Chain.Master(), r.Target)
		require.NotEqual(t, r.Source, r.Target)
		require.True(t, source.Executed.Contains(r.Chain.HighWater), "the copy holds what was acknowledged")
		require.Empty(t, source.ForeignTables, "rows that CLONE leaves out")
		if target.Clone == nil || !target.Clone.Emptied {
			require.True(t, source.Executed.Union(r.Saved).Contains(target.Executed), "what the target held is at its source or in the store")
			require.Empty(t, target.ForeignTables)
		}
		if r.Source != r.Chain.Master() {
			require.Empty(t, source.Partial)
			require.Zero(t, source.Link.Delay)
		}
		if info, _ := r.Chain.Server(r.Target); info.Replaced(target) || (target.Clone != nil && target.Clone.Emptied) {
			return // its data went before
		}
		if target.Held().Common(r.Facts[r.Chain.Master()].Executed).Empty() {
			return // it has nothing of the chain
		}
		whole := 0
		for _, s := range r.Chain.Servers {
			if f, answers := r.Facts[s.Name]; answers && s.Name != r.Target && f.Executed.Contains(target.Executed.Common(r.Chain.HighWater)) &&
				(f.Clone == nil || !f.Clone.Emptied) {
				whole++
			}
		}
		require.GreaterOrEqual(t, whole, min(2, len(r.Chain.Servers)-1), "others hold what it had meanwhile")
	})
	assert.True(t, allowed > 0 || testing.Short(), "some are allowed")
}

// calm is a chain of three in which c is to be rebuilt from b, and nothing speaks against it.
func calm() Replacement {
	mark := gtidset.Span(uuidOf(0), 1, 9)
	replica := Facts{Version: "9.7.4", Executed: mark, Link: &Link{IO: On, SQL: On}}
	c := replica
	c.UUID, c.Executed = uuidOf(2), mark.Union(gtidset.Span(uuidOf(2), 1, 2))
	return Replacement{Target: "c", Source: "b", Saved: gtidset.Span(uuidOf(2), 1, 2),
		Chain: Chain{Product: "shop", Epoch: 3, Policy: DefaultPolicy(), HighWater: mark, Servers: []Server{
			{Name: "a", Seat: Master, Standing: In}, {Name: "b", Seat: Candidate, Standing: In}, {Name: "c", Seat: Slave, Standing: Quarantined}}},
		Facts: map[string]Facts{"a": {UUID: uuidOf(0), Version: "9.7.4", Executed: mark}, "b": replica, "c": c}}
}

func TestUnsafeRebuildGetsObjections(t *testing.T) {
	require.Empty(t, calm().Objections())
	change := func(name string, change func(*Facts)) func(*Replacement) {
		return func(r *Replacement) {
			f := r.Facts[name]
			if f.Link != nil {
				link := *f.Link
				f.Link = &link
			}
			change(&f)
			r.Facts[name] = f
		}
	}
	for _, c := range []struct {
		says   string
		ask    bool
		change func(*Replacement)
	}{
		{"is the master of epoch 3", false, func(r *Replacement) { r.Target = "a" }},
		{"master a does not answer", false, func(r *Replacement) { delete(r.Facts, "a") }},
		{"master a lacks 9 transactions that it had committed", false, change("a", func(f *Facts) {
			f.UUID, f.Executed = uuidOf(7), gtidset.Span(uuidOf(7), 1, 3)
		})},
		{"c does not answer", false, func(r *Replacement) { delete(r.Facts, "c") }},
		{"b lacks 5 transactions that a clone must have", false, change("b", func(f *Facts) { f.Executed = gtidset.Span(uuidOf(0), 1, 4) })},
		{"b holds 1 errant transaction itself", false,
			change("b", func(f *Facts) { f.Executed = f.Executed.Union(gtidset.Span(uuidOf(1), 1, 1)) })},
		{"b may not be donor (filters: replicate_do_db)", false, change("b", func(f *Facts) { f.Partial = []string{"replicate_do_db"} })},
		{"b may not be donor (source-delay", false, change("b", func(f *Facts) { f.Link.Delay = Duration(3600e9) })},
		{"b may not be donor (one-channel: channel crm)", false, change("b", func(f *Facts) { f.Channels = []string{"crm"} })},
		{"CLONE needs the same series", false, change("b", func(f *Facts) { f.Version = "8.4.3" })},
		{"2 transactions at c alone cannot be saved", true, func(r *Replacement) { r.Saved = gtidset.Set{} }},
		{"2 transactions at c alone cannot be saved", true, change("c", func(f *Facts) {
			f.Link.SQLError, f.Link.Received = "error 1062", gtidset.Span(uuidOf(5), 1, 2)
		})},
		{"c replicates from other sources too (channel crm)", true, change("c", func(f *Facts) { f.Channels = []string{"crm"} })},
		{"would be empty at c: shop.log (MyISAM)", true, change("a", func(f *Facts) { f.ForeignTables = []string{"shop.log (MyISAM)"} })},
		{"2 other servers must have what c has while its data is replaced. It is at a, and not at b", true, func(r *Replacement) {
			r.Source = "a"
			delete(r.Facts, "b")
		}},
		{"2 other servers must have what c has while its data is replaced. It is at a, and not at b", true, func(r *Replacement) {
			r.Source = "a"
			for _, name := range []string{"a", "c"} { // c acknowledged it since the mark was noted
				change(name, func(f *Facts) { f.Executed = f.Executed.Union(gtidset.Span(uuidOf(0), 10, 10)) })(r)
			}
		}},
		{"2 other servers must have what c has while its data is replaced. It is at a, and not at b", true, func(r *Replacement) {
			r.Source, r.Lag = "a", MaxAckerBacklog
			change("b", func(f *Facts) { f.Executed, f.Link.IO = gtidset.Span(uuidOf(0), 1, 8), Off })(r)
		}},
		{"b has not come back after its own rebuild", true, func(r *Replacement) {
			r.Source, r.Chain.Servers[1].Standing, r.Chain.Servers[1].CloneMark = "a", Quarantined, "none"
			delete(r.Facts, "b")
		}},
	} {
		t.Run(c.says, func(t *testing.T) {
			r := calm()
			c.change(&r)
			against := r.Objections()
			require.NotEmpty(t, against)
			assert.Contains(t, JoinObjections(against), c.says)
			assert.Equal(t, c.ask, against[0].Ask)
			r.Agreed = true
			for _, o := range against {
				r.Lost = r.Lost.Union(o.Lost)
			}
			assert.Equal(t, c.ask, len(r.Objections()) == 0, "a person may decide on some of it")
		})
	}
}

// TestAcceptedLossCoversOnlyTheListedTransactions: transactions that came to the server since then need a new consent.
func TestAcceptedLossCoversOnlyTheListedTransactions(t *testing.T) {
	r := calm()
	r.Saved, r.Agreed, r.Lost = gtidset.Set{}, true, gtidset.Span(uuidOf(2), 1, 1)
	assert.Contains(t, JoinObjections(r.Objections()), "cannot be saved")
	r.Lost = gtidset.Span(uuidOf(2), 1, 2)
	assert.Empty(t, r.Objections())
}

// TestTwoRebuildsDoNotWaitForEachOther: two servers lost their data to copies, as when the
// first one broke off and a person asked for the second. One has come to its end and is let in.
func TestTwoRebuildsDoNotWaitForEachOther(t *testing.T) {
	r := calm()
	r.Source = "a"
	for i, clone := range map[int]*Clone{1: {State: CloneFailed, Emptied: true}, 2: {State: CloneCompleted, Begun: "then"}} {
		s := &r.Chain.Servers[i]
		s.Standing, s.CloneMark = Quarantined, "none"
		f := r.Facts[s.Name]
		f.Clone = clone
		r.Facts[s.Name] = f
	}
	assert.Empty(t, r.Objections())
	r.Target = "b"
	assert.Empty(t, r.Objections(), "nor is there anything left to lose at the other")
}

func TestNewDataDirectoryCountsAsEmptyDespiteItsOwnWrites(t *testing.T) {
	script := gtidset.Span(uuidOf(2), 1, 3)
	chain := Chain{Servers: []Server{{Name: "b", UUID: uuidOf(1)}}, Opened: gtidset.Span(uuidOf(0), 1, 9).Union(script)}

	assert.True(t, chain.HasNothing("b", Facts{UUID: uuidOf(2), Executed: script}))
	assert.False(t, chain.HasNothing("b", Facts{UUID: uuidOf(2), Executed: chain.Opened}))
}
