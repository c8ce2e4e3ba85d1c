package topology

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// The servers of these tests: the master of now, the one before it, and one that was opened by hand.
const (
	mastersUUID = "0b000000-0000-4000-8000-00000000000b"
	formerUUID  = "0a000000-0000-4000-8000-00000000000a"
	handsUUID   = "0d000000-0000-4000-8000-00000000000d"
)

func TestErrantFindsTransactionsThatTheMasterLacks(t *testing.T) {
	burned := gtidset.Span(handsUUID, 1, 2)
	copied := &Clone{State: CloneCompleted, Begun: "second"}
	for _, c := range []struct {
		name             string
		server           Server
		executed         gtidset.Set
		clone            *Clone
		burning          gtidset.Set
		received, errant gtidset.Set
	}{
		{name: "what the master has is none", executed: gtidset.Span(formerUUID, 1, 10)},
		{name: "what the master gives is none, before it shows it", executed: gtidset.Span(mastersUUID, 1, 99)},
		{name: "what a former master kept for itself is", executed: gtidset.Span(formerUUID, 1, 12), errant: gtidset.Span(formerUUID, 11, 12)},
		{name: "unless the master has received it and will execute it", executed: gtidset.Span(formerUUID, 1, 12),
			received: gtidset.Span(formerUUID, 1, 12)},
		{name: "but not what comes after that", executed: gtidset.Span(formerUUID, 1, 12), received: gtidset.Span(formerUUID, 1, 11),
			errant: gtidset.Span(formerUUID, 12, 12)},
		{name: "what a hand wrote is", executed: burned, errant: burned},
		{name: "what is being burned is none in the chain", server: Server{Standing: In}, executed: burned, burning: burned},
		{name: "and is at a server that comes back with what it stood for", server: Server{Standing: Out}, executed: burned,
			burning: burned, errant: burned},
		{name: "unless that has a fresh copy", server: Server{Standing: Quarantined, CloneMark: "first"}, clone: copied, executed: burned,
			burning: burned},
		{name: "what is doubted is, whatever the master has", server: Server{Standing: Out, ReusedGTIDs: gtidset.Span(formerUUID, 3, 4)},
			executed: gtidset.Span(formerUUID, 1, 10), errant: gtidset.Span(formerUUID, 3, 4)},
		{name: "a copy since then ends the doubt", server: Server{Standing: Quarantined, CloneMark: "first",
			ReusedGTIDs: gtidset.Span(formerUUID, 3, 4)},
			clone: copied, executed: gtidset.Span(formerUUID, 1, 10)},
		{name: "an earlier copy does not",
			server: Server{Standing: Quarantined, CloneMark: "second", ReusedGTIDs: gtidset.Span(formerUUID, 3, 4)},
			clone:  copied, executed: gtidset.Span(formerUUID, 1, 10), errant: gtidset.Span(formerUUID, 3, 4)},
	} {
		t.Run(c.name, func(t *testing.T) {
			master := Facts{UUID: mastersUUID, Executed: gtidset.Span(formerUUID, 1, 10).Union(gtidset.Span(mastersUUID, 1, 5)),
				Link: &Link{Received: c.received}}
			got := (&Chain{Burning: c.burning}).Errants().At(c.server, Facts{Executed: c.executed, Clone: c.clone}, master)
			assert.Equal(t, c.errant.String(), got.String())
		})
	}
}

// TestErrantTransactionsAreFoundFromTheNewestProbe: the master's look is older than every look that shows a person's write, and still
// the server is found.
func TestErrantTransactionsAreFoundFromTheNewestProbe(t *testing.T) {
	chain := Chain{Product: "shop", Policy: DefaultPolicy(), Epoch: 1, Servers: []Server{
		{Name: "b", Host: "b", Port: 3306, Seat: Master, Standing: In}, {Name: "d", Host: "d", Port: 3306, Seat: Dump, Standing: In}}}
	common := gtidset.Span(mastersUUID, 1, 5)
	seen := func(uuid string, executed gtidset.Set, age time.Duration) Sighting {
		return Sighting{Contact: Answered, FactsAge: Duration(age), Facts: &Facts{UUID: uuid, Executed: executed}}
	}
	view := func(watcher string, mastersAge, before, after time.Duration) View {
		d := seen(handsUUID, common, before)
		if after > 0 {
			d = seen(handsUUID, common.Union(gtidset.Span(handsUUID, 1, 1)), after)
		}
		return View{Watcher: watcher, Product: "shop", Sightings: map[string]Sighting{"b": seen(mastersUUID, common, mastersAge), "d": d}}
	}
	p := Case{Chain: chain, Watchers: 3, Views: []View{
		view("w1", time.Second, 0, 100*time.Millisecond), view("w2", 2*time.Second, 1200*time.Millisecond, 0)}}.Assess()
	assert.Equal(t, gtidset.Span(handsUUID, 1, 1).String(), p.Errant("d").String())
}

func TestGTIDReusedAfterARebuildIsErrant(t *testing.T) {
	taken := gtidset.Span(uuidOf(1), 5, 5)
	chain, in, master := Chain{Retired: taken, Burning: taken}, Server{Standing: In}, Facts{UUID: uuidOf(0)}
	assert.Equal(t, taken, chain.Errants().At(in, Facts{UUID: uuidOf(1), Executed: taken}, master))
	assert.True(t, chain.Errants().At(in, Facts{UUID: uuidOf(2), Executed: taken}, master).Empty(), "others have it from the master")
}
