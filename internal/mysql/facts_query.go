package mysql

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"hash/maphash"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// factsQuery remembers how a server can be looked at, and what of it changes rarely.
type factsQuery struct {
	// often says that it looks every second: what matters at a server that takes writes is asked there alone.
	often   bool
	byTable atomic.Bool // some variable does not exist, or the clones may not be seen
	rare    atomic.Pointer[rareFacts]
	latest  atomic.Pointer[settings]
	survey  survey
}

// settings are a server's variables, and a hash of the text that they were read from. They seldom change, and nobody
// changes the map.
type settings struct {
	text   uint64
	values map[string]string
	// source and offers are what they say of semi-sync.
	source topology.SourceSemiSync
	offers bool
}

var commonValues = map[string]string{"ON": "ON", "OFF": "OFF", "1": "1", "STRICT": "STRICT", "ABORT_SERVER": "ABORT_SERVER"}

var settingsSeed = maphash.MakeSeed()

func (g *factsQuery) takeSettings(text []byte, f *topology.Facts) (err error) {
	known := g.latest.Load()
	if known == nil || known.text != maphash.Bytes(settingsSeed, text) {
		if known, err = settingsOf(text); err != nil {
			return err
		}
		g.latest.Store(known)
	}
	f.Settings, f.Source, f.ReplicaSemiSync = known.values, known.source, known.offers
	return nil
}

func settingsOf(text []byte) (*settings, error) {
	read := make(map[string]string, len(variables))
	if err := nameValues(text, &read); err != nil {
		return nil, err
	}
	s := &settings{text: maphash.Bytes(settingsSeed, text), values: make(map[string]string, len(read))}
	for _, v := range variables {
		if value, there := read[v.name]; there {
			s.values[v.name] = cmp.Or(commonValues[value], value) // both are kept once for all servers
		}
	}
	enabled, installed := read["rpl_semi_sync_source_enabled"]
	s.source.Installed, s.source.Enabled = installed, enabled == "ON"
	s.source.Acks, _ = strconv.Atoi(read["rpl_semi_sync_source_wait_for_replica_count"])
	s.offers = read["rpl_semi_sync_replica_enabled"] == "ON"
	return s, nil
}

// rareFacts are those that a person changes, now and then. They are read once a minute.
type rareFacts struct {
	Filters  []string `json:"filters"`
	Channels []string `json:"channels"`
	read     time.Time
}

const rareEvery = time.Minute

// at gathers the facts of the server in one round trip, and one more for its events.
func (g *factsQuery) at(ctx context.Context, conn querier) (topology.Facts, error) {
	f, err := g.look(ctx, conn)
	if err != nil {
		return f, err
	}
	found := g.survey.at(ctx, f.Uptime)
	f.ForeignTables, f.Refuses = found.foreignTables, found.refused
	f.Partial = partial(f.Settings, g.rare.Load().Filters, found.unlogged)
	return f, nil
}

func (g *factsQuery) look(ctx context.Context, conn querier) (topology.Facts, error) {
	if !g.byTable.Load() {
		f, err := g.read(ctx, conn, factsByName)
		if number := serverNumber(err); number != errUnknownVariable && !noClones(number) {
			return f, err
		}
	}
	f, err := g.read(ctx, conn, factsByTable)
	if err != nil {
		return f, err
	}
	lacks := slices.ContainsFunc(variables, func(v variable) bool {
		_, there := f.Settings[v.name]
		return !v.old && !there
	})
	if _, installed := f.Settings["clone_valid_donor_list"]; installed {
		err = readRow(ctx, conn, "SELECT "+latestCloneSQL, func(r *row) (err error) {
			f.Clone, err = cloneOf(r.bytes(), f.Executed)
			return err
		})
		if noClones(serverNumber(err)) {
			lacks, err = true, nil
		}
	}
	g.byTable.Store(lacks)
	return f, err
}

// noClones says that nothing can be known of clones: the tables exist only while the plugin is installed, and an account
// of an older setup may not be allowed to read them.
func noClones(number uint16) bool { return number == errNoSuchTable || number == errTableDenied }

// factsStatements are factsSQL without the rare facts, and with them.
type factsStatements struct{ usual, whole string }

// The settings by name include a variable that exists where the tables of the clones do.
var factsByName, factsByTable = factsWith(settingsByName, latestCloneSQL), factsWith(settingsByTable, "NULL")

func factsWith(settings, clone string) factsStatements {
	return factsStatements{fmt.Sprintf(factsSQL, settings, clone, "NULL"), fmt.Sprintf(factsSQL, settings, clone, filtersSQL)}
}

func isUsual(query string) bool { return query == factsByName.usual || query == factsByTable.usual }

// read asks for the rare facts as well when they are due.
func (g *factsQuery) read(ctx context.Context, conn querier, by factsStatements) (f topology.Facts, err error) {
	statement := by.usual
	if rare := g.rare.Load(); rare == nil || time.Since(rare.read) > rareEvery {
		statement = by.whole
	}
	if err := readRow(ctx, conn, statement, func(r *row) error { return g.take(r, &f) }); err != nil {
		return f, err
	}
	switch {
	case f.LoginsHeldBy == "" && (f.Open() || !g.often):
		err = lookAtEvents(ctx, conn, &f)
	case f.Source.Waiting == 0:
		f.LoginsHeldBy = "" // it is at work, and ends by itself
	}
	return f, err
}

// takeRare keeps the rare facts, if there is a text of them.
func (g *factsQuery) takeRare(text []byte, f *topology.Facts) error {
	rare := g.rare.Load()
	if len(text) > 0 {
		rare = &rareFacts{read: time.Now()}
		if err := json.Unmarshal(text, rare); err != nil {
			return err
		}
		g.rare.Store(rare)
	}
	if rare == nil {
		return errors.New("the server's answer lacks them")
	}
	f.Channels = rare.Channels
	return nil
}

// on is at, for a session of a pool.
func (g *factsQuery) on(ctx context.Context, conn *sql.Conn) (f topology.Facts, err error) {
	err = direct(conn, func(conn querier) error {
		f, err = g.at(ctx, conn)
		return err
	})
	return f, err
}

// lookAt is for callers that look once. It leaves out what a survey finds.
func lookAt(ctx context.Context, conn *sql.Conn) (topology.Facts, error) {
	return new(factsQuery).on(ctx, conn)
}
