package mysql

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"hash/maphash"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
)

// factsQuery runs the status query (factsSQL) on one server. It remembers which variant of the query works there, and caches values
// that rarely change.
type factsQuery struct {
	// often is set for probes that run every second. They read what matters only at a writable server only there.
	often       bool
	byTable     atomic.Bool // some variable does not exist, or the clones may not be seen
	oldPlugins  atomic.Bool // the semi-sync variables had their old names at the latest probe by table
	replication Replication // what links are compared with
	settings    parsed[*settings]
	replicas    parsed[[]topology.Replica]
	survey      survey
}

// parsed caches the parsed value of a column for as long as the server returns the same text. Callers must not modify the value.
type parsed[T any] struct{ latest atomic.Pointer[hashed[T]] }

type hashed[T any] struct {
	hash  uint64
	value T
}

var textSeed = maphash.MakeSeed()

// of returns the cached value if text is unchanged, and otherwise parses text.
func (p *parsed[T]) of(text []byte, parse func([]byte) (T, error)) (T, error) {
	hash := maphash.Bytes(textSeed, text)
	if known := p.latest.Load(); known != nil && known.hash == hash {
		return known.value, nil
	}
	value, err := parse(text)
	if err == nil {
		p.latest.Store(&hashed[T]{hash, value})
	}
	return value, err
}

// settings holds a server's probed global variables, and the semi-sync state and commit delay derived from them.
type settings struct {
	partial []string
	values  map[string]string
	aliases map[string]string
	// source and offers are what they say of semi-sync.
	source topology.SourceSemiSync
	offers bool
	delay  topology.CommitDelay
}

// commonValues lets all servers share one copy of frequent variable values.
var commonValues = map[string]string{"ON": "ON", "OFF": "OFF", "1": "1", "STRICT": "STRICT", "ABORT_SERVER": "ABORT_SERVER"}

// takeSettings parses the JSON column of global variables into f.
func (g *factsQuery) takeSettings(text []byte, f *topology.Facts) error {
	known, err := g.settings.of(text, settingsOf)
	if err != nil {
		return err
	}
	addPartial(f, known.partial)
	f.Settings, f.Source, f.ReplicaSemiSync, f.CommitDelay = known.values, known.source, known.offers, known.delay
	f.Aliases = known.aliases
	return nil
}

// settingsOf parses a JSON object of global variables.
func settingsOf(text []byte) (*settings, error) {
	read := make(map[string]string, len(variables))
	if err := nameValues(text, &read); err != nil {
		return nil, err
	}
	s := &settings{values: make(map[string]string, len(read)), aliases: renameOld(read)}
	for _, v := range variables {
		if value, there := read[v.name]; there {
			s.values[v.name] = cmp.Or(commonValues[value], value) // both are kept once for all servers
		}
	}
	enabled, installed := read["rpl_semi_sync_source_enabled"]
	s.source.Installed, s.source.Enabled = installed, enabled == "ON"
	s.source.Acks, _ = strconv.Atoi(read["rpl_semi_sync_source_wait_for_replica_count"])
	s.offers = read["rpl_semi_sync_replica_enabled"] == "ON"
	s.delay.Micros, _ = strconv.Atoi(read["binlog_group_commit_sync_delay"])
	s.delay.Count, _ = strconv.Atoi(read["binlog_group_commit_sync_no_delay_count"])
	s.partial = partialSettings(s.values)
	return s, nil
}

// renameOld gives the variables of the old semi-sync plugins their new names too, and returns the old name of each.
func renameOld(read map[string]string) (aliases map[string]string) {
	for _, v := range variables {
		old := conn.OldSemiSyncNames(v.name)
		if value, there := read[old]; there && old != v.name {
			if aliases == nil {
				aliases = map[string]string{}
			}
			read[v.name], aliases[v.name] = value, old
		}
	}
	return aliases
}

// at reads the server's status and adds the results of the latest survey. It takes one round trip, and one more for scheduled events.
func (g *factsQuery) at(ctx context.Context, cn querier) (topology.Facts, error) {
	sent := time.Now()
	f, err := g.look(ctx, cn)
	if err != nil {
		return f, err
	}
	every := surveyEvery
	if !g.often && f.Link != nil { // a step needs fresh databases only of a server that may be somebody else's
		every = surveyRarely
	}
	g.survey.complete(ctx, &f, sent, every)
	return f, nil
}

// look reads the server's status with the cheap variant of factsSQL. It falls back to performance_schema if a variable or
// the clone tables are missing.
func (g *factsQuery) look(ctx context.Context, cn querier) (topology.Facts, error) {
	if !g.byTable.Load() {
		statement := factsByName
		if g.oldPlugins.Load() {
			statement = factsByOldName
		}
		f, err := g.read(ctx, cn, statement)
		if number := conn.ErrorNumber(err); number != conn.CodeUnknownVariable && !noClones(number) {
			return f, err
		}
	}
	f, err := g.read(ctx, cn, factsByTable)
	if err != nil {
		return f, err
	}
	old := len(f.Aliases) > 0
	lacks := slices.ContainsFunc(variables, func(v variable) bool {
		_, there := f.Settings[v.name]
		return !there || old && f.Spell(v.name) != conn.OldSemiSyncNames(v.name) // a plugin of each kind
	})
	if _, installed := f.Settings["clone_valid_donor_list"]; installed {
		err = readRow(ctx, cn, "SELECT "+latestCloneSQL, func(r *row) (err error) {
			f.Clone, err = cloneOf(r.bytes(), f.Executed)
			return err
		})
		if noClones(conn.ErrorNumber(err)) {
			lacks, err = true, nil
		}
	}
	g.oldPlugins.Store(old)
	g.byTable.Store(lacks)
	return f, err
}

// noClones reports whether an error number means that the clone tables cannot be read. They exist only while the plugin is
// installed, and an older account may lack the privilege.
func noClones(number uint16) bool {
	return number == conn.CodeNoSuchTable || number == conn.CodeTableDenied
}

// The variants of the status query. Those by name include a variable of the clone plugin, so they fail without its tables.
var (
	factsByName    = fmt.Sprintf(factsSQL, settingsByName, latestCloneSQL)
	factsByOldName = fmt.Sprintf(factsSQL, conn.OldSemiSyncNames(settingsByName), latestCloneSQL)
	factsByTable   = fmt.Sprintf(factsSQL, settingsByTable, "NULL")
)

// isUsual reports whether query is a variant of factsSQL. Sessions keep that statement prepared.
func isUsual(query string) bool {
	return query == factsByName || query == factsByOldName || query == factsByTable
}

// read runs statement, a variant of factsSQL, and then the follow-up queries that its result calls for.
func (g *factsQuery) read(ctx context.Context, cn querier, statement string) (f topology.Facts, err error) {
	queueing := false
	err = readRow(ctx, cn, statement, func(r *row) error {
		if err := g.take(r, &f); err != nil {
			return err
		}
		queueing = r.flag()
		return nil
	})
	if err == nil && f.Link != nil {
		err = lookAtReceiver(ctx, cn, f.Link, queueing)
	}
	if err == nil && g.often && f.Open() && (f.Link != nil || len(f.Channels) > 0) {
		err = lookAtChannels(ctx, cn, &f)
	}
	if err != nil {
		return f, err
	}
	switch {
	case f.LoginsHeldBy == "" && (f.Open() || !g.often):
		err = lookAtEvents(ctx, cn, &f)
	case f.Source.Waiting == 0:
		f.LoginsHeldBy = "" // it is at work, and ends by itself
	}
	return f, err
}

// on reads the server's status over a database/sql connection.
func (g *factsQuery) on(ctx context.Context, cn *sql.Conn) (f topology.Facts, err error) {
	err = direct(cn, func(cn querier) error {
		f, err = g.at(ctx, cn)
		return err
	})
	return f, err
}

// LookAt reads a server's status once, without the slow checks of a survey.
func LookAt(ctx context.Context, cn *sql.Conn) (topology.Facts, error) {
	return new(factsQuery).on(ctx, cn)
}
