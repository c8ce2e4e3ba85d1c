package settings

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/internal/topology"
)

// givenUpEvery is the time between two readings of the master's option files while its replicas differ, and nothing else happens.
const givenUpEvery = time.Minute

// WatchOptionFiles is the leader's loop that keeps Chain.GivenUp up to date, for a dead master cannot be asked. It runs until term ends.
func (s *Service) WatchOptionFiles(term context.Context) {
	type look struct {
		occasion string
		at       time.Time
	}
	var looks sync.Map // by product
	s.Runner.Patrol(term, func(seen *topology.Assessment) {
		now := look{occasionToReadFiles(seen), s.Runner.Clock.Now()}
		last, known := looks.Load(seen.Chain.Product)
		if known && last.(look).occasion == now.occasion && now.at.Sub(last.(look).at) < givenUpEvery {
			return
		}
		looks.Store(seen.Chain.Product, now)
		s.RecordGivenUp(term, seen)
	})
}

// occasionToReadFiles returns a text that changes with the differences between the servers, and whenever a server or a guard comes back.
func occasionToReadFiles(seen *topology.Assessment) string {
	text := fmt.Sprint(seen.Disputed(), seen.Guarded)
	for _, server := range seen.Chain.Servers {
		if facts, _ := seen.Facts(server.Name); facts != nil && seen.Up(server.Name) && seen.Compared(server.Name) {
			text += " " + facts.Process
		}
	}
	return text
}

// RecordGivenUp reads which of the master's values its option files have given up, stores that, and returns it. If the master or its guard
// does not tell, what the journal has stands.
func (s *Service) RecordGivenUp(ctx context.Context, seen *topology.Assessment) []topology.GivenUp {
	chain := seen.Chain
	found, known := s.readGivenUp(ctx, seen)
	if !known {
		return chain.GivenUp
	}
	if !slices.EqualFunc(found, chain.GivenUp, topology.GivenUp.Equal) { // after an error, the next patrol commits it
		record := &journal.SetGivenUp{Product: chain.Product, Values: found}
		_ = s.Runner.Commit(ctx, failoverd, journal.Command{GivenUp: record})
	}
	return found
}

func (s *Service) readGivenUp(ctx context.Context, seen *topology.Assessment) (found []topology.GivenUp, known bool) {
	master := seen.Chain.Master()
	if !seen.Up(master) || !seen.Compared(master) {
		return nil, false
	}
	disputed := seen.Disputed()
	if len(disputed) == 0 {
		return nil, true
	}
	var names []string
	for _, v := range disputed {
		names = append(names, v.Name)
	}
	table, err := s.Table(ctx, seen.Chain.Product, names)
	if err != nil || table.Unread[master] != "" || table.Unguarded[master] != "" {
		return nil, false
	}
	return givenUpIn(table, seen, disputed), true
}

// givenUpIn returns those of the master's disputed variables that its next start changes.
func givenUpIn(table api.ProductSettings, seen *topology.Assessment, disputed topology.Variables) (found []topology.GivenUp) {
	for _, v := range disputed {
		g, is := givenUpOf(table, seen, v)
		if set, differs := disputed.Named(topology.VarCharacterSet); differs && !is && v.Name == topology.VarCollation {
			g, is = givenUpOf(table, seen, set) // without a line of its own, it follows that
			g.Next = "that of " + g.Next
		}
		if is {
			g.Name = v.Name
			g.Value = v.Value
			found = append(found, g)
		}
	}
	return found
}

// givenUpOf reports whether the master has got v from its files, and they now give another value. A SET GLOBAL was never theirs.
func givenUpOf(table api.ProductSettings, seen *topology.Assessment, v topology.Variable) (g topology.GivenUp, is bool) {
	g.Server = seen.Chain.Master()
	master, replicas := settingAt(table, v.Name, g.Server)
	byDefault := master.Next.From == api.FromDefault
	g.Next = api.SettingText(master.Next.Value)
	if byDefault {
		g.Next = "MySQL's default"
	}
	for _, at := range replicas {
		hasNext := variables.Gives(master.Next.Value, at.Now.Value)
		if byDefault {
			hasNext = at.Now.From == api.FromDefault && sameVersion(seen, at.Server, g.Server)
		}
		if hasNext && at.Now.Value != master.Now.Value {
			g.Ahead = append(g.Ahead, at.Server)
		}
	}
	// After any SET SESSION, MySQL no longer tells that a value has come from a line which is gone. A replica's default shows it.
	computed := v.Name == topology.VarCollation || v.Likeness.Has(topology.AtLeast)
	lineIsGone := byDefault && len(g.Ahead) > 0 && !v.Unsaved && !computed
	setByHand := v.Unsaved && master.Now.From == api.FromGlobal
	return g, (master.Changes || lineIsGone) && !setByHand
}

// settingAt returns one variable at the named server, and at the others.
func settingAt(table api.ProductSettings, name, server string) (there api.SettingAt, others []api.SettingAt) {
	i := slices.IndexFunc(table.Variables, func(row api.Setting) bool { return row.Name == name })
	if i < 0 {
		return there, nil
	}
	for _, at := range table.Variables[i].Servers {
		if at.Server == server {
			there = at
		} else {
			others = append(others, at)
		}
	}
	return there, others
}

func sameVersion(seen *topology.Assessment, a, b string) bool {
	one, _ := seen.LastFacts(a)
	other, _ := seen.LastFacts(b)
	return one != nil && other != nil && one.Version == other.Version
}
