package journal

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// Format is the number of the journal's format that this program writes. Releases up to 0.7.0 write none, which reads as 0, and ignore the
// number. The leader puts it into every command, and the first such command converts the state. So the log alone decides when that
// happens, and a replay repeats it. A watcher stops at a higher number than it knows, so a release may write one only once every watcher
// knows it. This file reads all that lower numbers have stored.
//
//	1: maxApplyLag is set only where a person has asked for it
const Format = 1

// ErrNewerFormat means that a newer failoverd has written the journal.
var ErrNewerFormat = errors.New("a newer failoverd has written the journal")

// checkFormat refuses what this program would misread.
func checkFormat(format int) error {
	if format <= Format {
		return nil
	}
	return fmt.Errorf("%w: it has format %d, and this program knows %d. Install the version that the other watchers run, and keep the "+
		"data directory", ErrNewerFormat, format, Format)
}

// upgraded returns c as this program would have written it. 0.1.0 told only in words that a plan gives way.
func (c Command) upgraded() Command {
	if c.Abort != nil && strings.HasPrefix(c.Abort.Why, promote.GivesWayPrefix) {
		c.Abort = new(*c.Abort)
		c.Abort.GivesWay = true
	}
	return c
}

// Upgraded is the event name (Entry.What) of a change that a new format has made to a product.
const Upgraded = "upgrade"

// upgrade converts the state, if c is the first command of a newer format. index is c's Raft log index.
func (s *State) upgrade(index uint64, c Command) {
	if s.Format >= min(c.Format, Format) {
		return
	}
	s.Format = Format
	for _, name := range s.Names() {
		s.upgradeProduct(index, c, name)
	}
	s.Tokens = slices.Clone(s.Tokens) // readers share the old ones
	for i, token := range s.Tokens {
		if token.Host == nil || token.Host.Policy == nil {
			continue
		}
		host := *token.Host
		host.Policy = new(host.Policy.WithoutInitialApplyLag())
		s.Tokens[i].Host = &host
	}
}

// upgradeInventory converts the products that c has just stored, if its leader runs an older release than the state has seen. That leader
// has not converted its own state, from which it may have taken them.
func (s *State) upgradeInventory(index uint64, c Command) {
	if c.Inventory == nil || c.Format >= s.Format {
		return
	}
	for _, chain := range c.Inventory.Chains {
		s.upgradeProduct(index, c, chain.Product)
	}
}

// upgradeProduct converts one product, and records a change in the history.
func (s *State) upgradeProduct(index uint64, c Command, name string) {
	p := s.Products[name]
	if p == nil {
		return
	}
	was := p.Chain.Policy.MaxApplyLag
	p.Chain.Policy = p.Chain.Policy.WithoutInitialApplyLag()
	if p.Chain.Policy.MaxApplyLag == was {
		return
	}
	s.appendHistory(Entry{ID: index, At: c.At, Product: name, What: Upgraded, Actor: "failoverd", Epoch: p.Chain.Epoch,
		Why: fmt.Sprintf("flow control is off: maxApplyLag: %s is no longer a default. Apply it again to get it back", was)})
}

// resultsByWord has the first words of Entry.Outcome.
var resultsByWord = map[string]Result{"done": ResultDone, "taken back: ": ResultRolledBack, "given up: ": ResultAborted,
	"overtaken: ": ResultSuperseded, "skipped: ": ResultSkipped}

// UnmarshalJSON decodes a history entry. 0.1.0 stored no Result, so there the Outcome text tells it.
func (e *Entry) UnmarshalJSON(data []byte) error {
	type plain Entry
	if err := json.Unmarshal(data, (*plain)(e)); err != nil {
		return err
	}
	if e.Result == "" && e.Outcome != "" {
		word := strings.SplitAfter(e.Outcome, ": ")[0]
		e.Result = cmp.Or(resultsByWord[word], ResultFailed) // only backups fail
		e.GaveWay = strings.HasPrefix(e.Outcome, "given up: "+promote.GivesWayPrefix)
	}
	return nil
}

// Releases up to 0.4.0 recorded a saving only in the texts of the step and of the plan.
var (
	rebuildNote = regexp.MustCompile(`^(\d+) errant transactions are in (errant/[^/]+/([^/]+)/.*)`)
	rewindNote  = regexp.MustCompile(`^(\S+) cuts (\d+) transactions off its binary log`)
)

// SavedInWords returns what only the entry's texts say that it has saved, or nil.
func (e Entry) SavedInWords() *promote.SavedTransactions {
	saved := func(server, digits, where string) *promote.SavedTransactions {
		count, _ := strconv.ParseInt(digits, 10, 64)
		return &promote.SavedTransactions{Server: server, Count: count, Where: where}
	}
	_, where, tellsWhere := strings.Cut(e.Why, "; they are in ")
	for _, note := range e.Phases {
		if m := rebuildNote.FindStringSubmatch(note.Text); m != nil {
			return saved(m[3], m[1], m[2])
		}
		if m := rewindNote.FindStringSubmatch(note.Text); m != nil && tellsWhere {
			return saved(m[1], m[2], where)
		}
	}
	return nil
}

// Lacked returns what the new master of a failover lacked. Releases up to 0.4.0 recorded only the loss that a person had accepted.
func (e Entry) Lacked() gtidset.Set {
	if e.Protection == nil && e.Loss != nil {
		return e.Loss.Known
	}
	return e.Missing
}

// Persisted is a value that a promotion of 0.8.0 gave to the new master, by SET PERSIST unless the old master had it by SET GLOBAL.
type Persisted struct{ Server, Name, Value string }

// persistedNote matches one such value in the text of the step, where alone that release has recorded it.
var persistedNote = regexp.MustCompile(`(\w+) = ("(?:[^"\\]|\\.)*")`)

// PersistedByPromotions returns those that the product's history has, oldest first.
func (s *State) PersistedByPromotions(product string) (all []Persisted) {
	for _, e := range s.Entries() {
		step := promote.Step{Goal: promote.Alike, Server: e.To}.String()
		i := slices.IndexFunc(e.Phases, func(note promote.Note) bool { return note.Step == step })
		if e.Product != product || i < 0 {
			continue
		}
		for _, match := range persistedNote.FindAllStringSubmatch(e.Phases[i].Text, -1) {
			value, _ := strconv.Unquote(match[2]) // %q has written it
			all = append(all, Persisted{Server: e.To, Name: match[1], Value: value})
		}
	}
	return all
}
