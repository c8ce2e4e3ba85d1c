package verify

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/mysqlversion"
)

func (w *world) givePassword(hash func(server string) string) {
	w.change(func(*journal.Product) {
		w.objects = func(server string, c *Catalog) {
			o := Object{Kind: Password, Name: "`app`@`%`", Text: hash(server), Set: true, Salted: true}
			c.Objects[o.String()] = o
		}
	})
}

func TestUnprovedPasswordStopsASwitchUntilItIsRepaired(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.change(func(p *journal.Product) { p.Chain.Servers[1].Doubt = nil })
		w.givePassword(byServer)
		c, _ := w.Case(t.Context(), "shop", false)
		require.ErrorContains(t, w.CompareDefinitions(t.Context(), c.Assess(), "r"), "password of `app`@`%`: unproved")
		assert.Equal(t, "password of `app`@`%`", w.replica().Unproved)
		assert.Nil(t, w.replica().Doubt)

		w.givePassword(same)
		w.verifyOnly(&journal.Part{Tables: []string{"`shop`.`t`"}})
		assert.NotEmpty(t, w.replica().Unproved, "a table says nothing of it")
		w.verifyOnly(&journal.Part{Objects: true})
		assert.Empty(t, w.replica().Unproved)
	})
}

func TestWholeComparisonRecordsAndEndsAnUnprovedPassword(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.givePassword(byServer)
		w.verify(nil)
		assert.NotEmpty(t, w.replica().Unproved)
		assert.Nil(t, w.replica().Doubt, "its rows are equal")

		w.givePassword(same)
		w.verify(nil)
		assert.Empty(t, w.replica().Unproved)
	})
}

func TestOnlyAnOlderSeriesMayLackAComponent(t *testing.T) {
	o := Object{Kind: Component, Name: "'file://component_classic_hashing'"}
	master := Catalog{Objects: map[string]Object{o.String(): o}, Version: mysqlversion.Parse("8.4.2")}
	for version, equal := range map[string]bool{"8.0.33": true, "8.4.0": false, "9.7.4": false} {
		assert.Equal(t, equal, looksEqual(master, Catalog{Version: mysqlversion.Parse(version)}), version)
	}
}

// crashing is a server whose rows must not be read.
type crashing struct {
	Server
	t *testing.T
}

func (c crashing) Sum(context.Context, Table, Range, int) (Sum, error) {
	c.t.Error("its rows were read")
	return Sum{}, nil
}

// corrupt makes the server at this index corrupt.
func (w *world) corrupt(index int) {
	open := w.Open
	w.change(func(p *journal.Product) {
		name := p.Chain.Servers[index].Name
		p.Chain.Servers[index].Corruption = topology.Corruption{Report: "1", What: "InnoDB has reported corrupt data"}
		w.Open = func(s topology.Server) Server {
			if s.Name == name {
				return crashing{open(s), w.t}
			}
			return open(s)
		}
	})
}

func TestCorruptReplicaIsNotReadAndStaysDoubted(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.corrupt(1)
		found := w.verify(nil).Verification.Replicas[0]
		assert.Equal(t, journal.DataUnknown, found.Result)
		assert.Contains(t, found.Why, "corrupt")
		assert.NotNil(t, w.replica().Doubt)
	})
}

func TestOnlyTheDefinitionsOfACorruptMasterAreCompared(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.corrupt(0)
		w.change(func(p *journal.Product) { p.Chain.Policy.VerifyEvery = topology.Duration(time.Minute) })
		assert.Nil(t, nextDueProduct(w.State(), nil, time.Now()))
		_, _, err := w.Start(t.Context(), w.State().Products["shop"], Request{})
		assert.ErrorContains(t, err, "reading its rows may crash m")
		assert.Equal(t, journal.DataEqual, w.verifyOnly(&journal.Part{Objects: true}).VerifiedPart.Result())
	})
}

func TestReplicaThatIsUncomparedAgainDoesNotWaitAnHour(t *testing.T) {
	now := time.Now()
	again := topology.Server{Name: "r", Uncompared: true}
	for why, waits := range map[string]bool{"": false, "it is behind": true} {
		p := &journal.Product{Verification: &journal.Verification{Ended: now, Replicas: []journal.ComparedReplica{{Server: "r", Why: why}}}}
		assert.Equal(t, waits, wasJustTried(p, again, now), why)
	}
}
