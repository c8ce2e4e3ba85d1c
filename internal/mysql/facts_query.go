package mysql

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"hash/maphash"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// factsQuery runs the status query (factsSQL) on one server. It remembers which variant of the query works there, and caches values
// that rarely change.
type factsQuery struct {
	// often is true for the probes that run every second. They do not list scheduled events at a read-only server.
	often       bool
	byTable     atomic.Bool // read variables from performance_schema: one is missing, or the clone tables are unreadable
	oldPlugins  atomic.Bool // the latest read of performance_schema found the old semi-sync variable names
	hadClone    atomic.Bool // the latest read found a clone
	replication Replication // the configured login and TLS, with which each link is compared
	settings    parseCache[*parsedSettings]
	replicas    parseCache[[]topology.Replica]
	startup     atomic.Pointer[startup]
	survey      surveyor // runs the slow checks in the background
}

// parseCache caches the parsed value of a column for as long as the server returns the same text. Callers must not modify the value.
type parseCache[T any] struct{ latest atomic.Pointer[cacheEntry[T]] }

// cacheEntry is a parsed value, with the hash of the text that it was parsed from.
type cacheEntry[T any] struct {
	hash  uint64
	value T
}

// textSeed seeds the hashes with which parseCache detects that a column's text has changed.
var textSeed = maphash.MakeSeed()

// get returns the cached value if text is unchanged, and otherwise parses text.
func (p *parseCache[T]) get(text []byte, parse func([]byte) (T, error)) (T, error) {
	hash := maphash.Bytes(textSeed, text)
	if known := p.latest.Load(); known != nil && known.hash == hash {
		return known.value, nil
	}
	value, err := parse(text)
	if err == nil {
		p.latest.Store(&cacheEntry[T]{hash, value})
	}
	return value, err
}

// parsedSettings holds a server's probed global variables, and the semi-sync state and commit delay derived from them.
type parsedSettings struct {
	partial []string // the settings that may make the server hold only part of the data
	values  map[string]string
	aliases map[string]string // the old names of semi-sync variables, by new name
	// source is the semi-sync state as a source. offers is true if replica semi-sync is enabled.
	source          topology.SourceSemiSync
	replicaSemiSync bool
	delay           topology.CommitDelay
}

// internedValues lets all servers share one copy of frequent variable values.
var internedValues = map[string]string{"ON": "ON", "OFF": "OFF", "1": "1", "STRICT": "STRICT", "ABORT_SERVER": "ABORT_SERVER"}

// scanSettings parses the JSON column of global variables into f.
func (g *factsQuery) scanSettings(text []byte, f *topology.Facts) error {
	known, err := g.settings.get(text, parseSettings)
	if err != nil {
		return err
	}
	addPartial(f, known.partial)
	f.Settings, f.Source, f.ReplicaSemiSync, f.CommitDelay = known.values, known.source, known.replicaSemiSync, known.delay
	f.Aliases = known.aliases
	return nil
}

// parseSettings parses a JSON object of global variables.
func parseSettings(text []byte) (*parsedSettings, error) {
	read := make(map[string]string, len(probedVariables))
	if err := unmarshalAggregate(text, &read); err != nil {
		return nil, err
	}
	s := &parsedSettings{values: make(map[string]string, len(read)), aliases: aliasOldSemiSyncVars(read)}
	for _, v := range probedVariables {
		if value, there := read[v.name]; there {
			s.values[v.name] = cmp.Or(internedValues[value], value) // both are kept once for all servers
		}
	}
	enabled, installed := read["rpl_semi_sync_source_enabled"]
	s.source.Installed, s.source.Enabled = installed, enabled == "ON"
	s.source.Acks, _ = strconv.Atoi(read["rpl_semi_sync_source_wait_for_replica_count"])
	s.replicaSemiSync = read["rpl_semi_sync_replica_enabled"] == "ON"
	s.delay.Micros, _ = strconv.Atoi(read["binlog_group_commit_sync_delay"])
	s.delay.Count, _ = strconv.Atoi(read["binlog_group_commit_sync_no_delay_count"])
	s.partial = partialSettings(s.values)
	return s, nil
}

// aliasOldSemiSyncVars adds to read (variable values by name) each old master/slave semi-sync variable under its source/replica name.
// aliases maps the new names to the old.
func aliasOldSemiSyncVars(read map[string]string) (aliases map[string]string) {
	for _, v := range probedVariables {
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

// collect reads the server's status, and adds the latest results of the slow background checks. It takes one round trip, and one more for
// scheduled events.
func (g *factsQuery) collect(ctx context.Context, cn querier) (topology.Facts, error) {
	sent := time.Now()
	f, err := g.queryWithFallback(ctx, cn)
	if err == nil {
		err = g.confirmClone(ctx, cn, &f)
	}
	if err == nil {
		err = g.readStartup(ctx, cn, &f)
	}
	if err != nil {
		return f, err
	}
	if cfg := g.survey.cfg; cfg != nil {
		cfg.markUntriedTLS(&f)
	}
	every := surveyEvery
	if !g.often && f.Link != nil { // a step needs fresh databases only of a server that may be somebody else's
		every = surveyRarely
	}
	g.survey.addResults(ctx, &f, sent, every)
	return f, nil
}

// queryWithFallback reads the server's status with a cheap query that names each @@GLOBAL variable. It falls back to scanning
// performance_schema if a variable or the clone tables are missing.
func (g *factsQuery) queryWithFallback(ctx context.Context, cn querier) (topology.Facts, error) {
	if !g.byTable.Load() {
		statement := factsByName
		if g.oldPlugins.Load() {
			statement = factsByOldName
		}
		f, err := g.runVariant(ctx, cn, statement)
		if number := conn.ErrorNumber(err); number != conn.CodeUnknownVariable && !isCloneTableError(number) {
			return f, err
		}
	}
	f, err := g.runVariant(ctx, cn, factsByTable)
	if err != nil {
		return f, err
	}
	old := len(f.Aliases) > 0
	lacks := slices.ContainsFunc(probedVariables, func(v variable) bool {
		_, there := f.Settings[v.name]
		return !there && v.since == 0 || old && f.Spell(v.name) != conn.OldSemiSyncNames(v.name) // a plugin of each kind
	})
	if _, installed := f.Settings["clone_valid_donor_list"]; installed {
		if err = readClone(ctx, cn, &f); isCloneTableError(conn.ErrorNumber(err)) {
			lacks, err = true, nil
		}
	}
	g.oldPlugins.Store(old)
	g.byTable.Store(lacks)
	return f, err
}

// isCloneTableError reports whether an error number means that the clone tables cannot be read. They exist only while the plugin is
// installed, and an older account may lack the privilege.
func isCloneTableError(number uint16) bool {
	return number == conn.CodeNoSuchTable || number == conn.CodeTableDenied
}

// The variants of the status query. The two ByName variants read a variable of the clone plugin, so they fail where its tables are missing.
var (
	factsByName    = fmt.Sprintf(factsSQL, settingsByName, latestCloneSQL)
	factsByOldName = fmt.Sprintf(factsSQL, conn.OldSemiSyncNames(settingsByName), latestCloneSQL)
	factsByTable   = fmt.Sprintf(factsSQL, settingsByTable, "NULL")
)

// isFactsQuery reports whether query is a variant of the status query. Sessions keep that statement prepared.
func isFactsQuery(query string) bool {
	return query == factsByName || query == factsByOldName || query == factsByTable
}

// runVariant runs statement, a variant of the status query, and then the follow-up queries that its result calls for.
func (g *factsQuery) runVariant(ctx context.Context, cn querier, statement string) (f topology.Facts, err error) {
	queueing := false
	err = readRow(ctx, cn, statement, func(r *rowScanner) error {
		if err := g.scanFacts(r, &f); err != nil {
			return err
		}
		queueing = r.flag()
		return nil
	})
	if err == nil {
		err = g.readFeed(ctx, cn, statement, &f)
	}
	if err == nil && f.Link != nil {
		err = readReceiverState(ctx, cn, f.Link, queueing)
	}
	if err == nil && g.often && !f.Overtaken().Empty() {
		err = readApplying(ctx, cn, f.Link)
	}
	if err == nil && g.often && f.Open() && (f.Link != nil || len(f.Channels) > 0) {
		err = readChannels(ctx, cn, &f)
		f.Sources = slices.DeleteFunc(f.Sources, func(c topology.ChannelState) bool { return c.Name == topology.FeedChannel })
	}
	if err == nil && g.often && f.Open() {
		err = readLogWritten(ctx, cn, &f)
	}
	if err == nil && f.HangingCommits > 0 && f.Source.Waiting > 0 {
		err = readRow(ctx, cn, logHeldSQL, func(r *rowScanner) error {
			f.LogHeld = r.flag()
			return nil
		})
	}
	if err != nil {
		return f, err
	}
	switch {
	case f.LoginsHeldBy == "" && (f.Open() || !g.often):
		err = queryDisabledEvents(ctx, cn, &f)
	case f.Source.Waiting == 0:
		f.LoginsHeldBy = "" // it is at work, and ends by itself
	}
	return f, err
}

// applyingSQL lists the GTIDs that the applier's workers and its coordinator work on, and tells whether a thread waits for a GTID that
// another session owns. 8.0. Privilege: SELECT on performance_schema's replication tables and threads.
const applyingSQL = `SELECT JSON_ARRAYAGG(gtid),
 EXISTS (SELECT 1 FROM performance_schema.threads WHERE PROCESSLIST_STATE = 'Waiting for GTID to be committed'
  AND THREAD_ID IN (SELECT THREAD_ID FROM performance_schema.replication_applier_status_by_worker))
FROM (
 SELECT APPLYING_TRANSACTION AS gtid FROM performance_schema.replication_applier_status_by_worker WHERE CHANNEL_NAME = '' UNION ALL
 SELECT PROCESSING_TRANSACTION FROM performance_schema.replication_applier_status_by_coordinator WHERE CHANNEL_NAME = '') applying
WHERE gtid LIKE '%:%'`

// readApplying records in link which transactions the applier works on.
func readApplying(ctx context.Context, cn querier, link *topology.Link) error {
	return readRow(ctx, cn, applyingSQL, func(r *rowScanner) error {
		var gtids []string
		err := unmarshalAggregate(r.bytes(), &gtids)
		if err == nil {
			link.Applying, err = gtidset.Parse(strings.Join(gtids, ","))
		}
		if r.flag() { // MySQL does not show for which
			link.Applying = link.Received
		}
		return err
	})
}

// readLogWritten records in f how many bytes the server has written to its binary log, if the account may read that.
func readLogWritten(ctx context.Context, cn querier, f *topology.Facts) error {
	err := readRow(ctx, cn, logWrittenSQL, func(r *rowScanner) error {
		f.LogWritten, f.LogWriters = r.integer(), int(r.integer())
		return nil
	})
	f.LogUncounted = f.LogWritten == 0 // every binary log has a header
	if conn.ErrorNumber(err) == conn.CodeTableDenied {
		return nil
	}
	return err
}

// collectOnConn reads the server's status over a database/sql connection.
func (g *factsQuery) collectOnConn(ctx context.Context, cn *sql.Conn) (f topology.Facts, err error) {
	err = withDriverConn(cn, func(cn querier) error {
		f, err = g.collect(ctx, cn)
		return err
	})
	return f, err
}

// ReadFacts reads a server's status once, without the slow survey.
func ReadFacts(ctx context.Context, cn *sql.Conn) (topology.Facts, error) {
	return new(factsQuery).collectOnConn(ctx, cn)
}

// cloneRereads is how often a suspect answer about a clone is checked before it is believed.
const cloneRereads = 4

// readClone reads the server's latest clone into f.
func readClone(ctx context.Context, cn querier, f *topology.Facts) error {
	return readRow(ctx, cn, "SELECT "+latestCloneSQL, func(r *rowScanner) (err error) {
		f.Clone, err = parseCloneStatus(r.bytes(), f.Executed)
		return err
	})
}

// confirmClone reads f.Clone again while it looks torn. Sessions that read the clone tables at the same moment can miss rows, get NULL
// for any column, or get columns of different rows (MySQL 8.0 to 9.7). Without its time, an old clone would pass for a new one.
func (g *factsQuery) confirmClone(ctx context.Context, cn querier, f *topology.Facts) error {
	for i := 0; i < cloneRereads && (isPartial(f.Clone) || f.Clone == nil && (i > 0 || g.hadClone.Load())); i++ {
		if err := readClone(ctx, cn, f); isCloneTableError(conn.ErrorNumber(err)) {
			break
		} else if err != nil {
			return err
		}
	}
	g.hadClone.Store(f.Clone != nil)
	return nil
}

// isPartial reports whether a field of c is missing. A clone that still connects to its donor has no stage either.
func isPartial(c *topology.Clone) bool {
	return c != nil && (c.State == "" || c.Source == "" || c.Begun == "" || c.State == topology.CloneInProgress && c.Stage == "")
}

// readRecipient is ReadFacts for a server at which a clone may run.
func readRecipient(ctx context.Context, cn *sql.Conn) (topology.Facts, error) {
	var query factsQuery
	query.hadClone.Store(true)
	return query.collectOnConn(ctx, cn)
}
