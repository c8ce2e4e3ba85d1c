package changes

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/event"
	"github.com/failoverd/failoverd/internal/mysql/variables"
)

// If statements on tables without transactions fail in parallel, the applier's workers can wait for their turn to commit for ever. Then
// even STOP REPLICA hangs. So a replay applies one transaction at a time as soon as the server may have such a table.

// withSafeWorkers returns the settings with a single worker, if the server has such tables or will create them by default. Otherwise a
// replay that sets the number gets one that suits the server.
func (r *replay) withSafeWorkers(ctx context.Context, settings []variables.Setting) ([]variables.Setting, error) {
	var engine string
	if at := slices.IndexFunc(settings, func(s variables.Setting) bool { return s.Name == "default_storage_engine" }); at >= 0 {
		engine = settings[at].Value
	} else if err := r.db.QueryRowContext(ctx, defaultEngineSQL).Scan(&engine); err != nil {
		return nil, err
	}
	lasting, err := r.tablesWithoutTransactions(ctx)
	if len(lasting) == 0 && !lacksTransactions(engine) {
		if at := slices.IndexFunc(settings, func(s variables.Setting) bool { return s.Name == "replica_parallel_workers" }); at >= 0 {
			settings[at].Value = strconv.Itoa(replayWorkers(variables.ReadHost(ctx, r.db)))
		}
		return settings, err
	}
	one := variables.Setting{Name: "replica_parallel_workers", Value: "1"}
	return append(slices.DeleteFunc(settings, func(s variables.Setting) bool { return s.Name == one.Name }), one), err
}

// replayWorkers returns how many applier workers keep a host's processors busy, while others wait for the disk.
func replayWorkers(h variables.Host) int {
	const secondsOfWork = 100e-6 // between two reads
	return min(max(int(float64(h.Processors)*(1+h.ReadSeconds/secondsOfWork)), 4), 64)
}

// lacksTransactions reports whether engine names one of MySQL's storage engines that cannot roll back.
func lacksTransactions(engine string) bool {
	return slices.Contains([]string{"MYISAM", "MRG_MYISAM", "MERGE", "MEMORY", "HEAP", "CSV", "ARCHIVE", "BLACKHOLE", "FEDERATED"},
		strings.ToUpper(engine))
}

// makesTableWithoutTransactions reports whether an event is a CREATE TABLE or ALTER TABLE that names such an engine.
func makesTableWithoutTransactions(raw []byte) bool {
	q, ok := event.ParseQuery(raw)
	if !ok || q.Delimits() || !startsWith(q, "CREATE TABLE", "ALTER TABLE") {
		return false
	}
	tokens, certain := q.Tokens()
	isValue := false
	for _, t := range tokens {
		if isValue && lacksTransactions(strings.Trim(t.Text, "`'\"")) {
			return true
		}
		isValue = t.Is("ENGINE") || isValue && t.Is("=")
	}
	return !certain
}
