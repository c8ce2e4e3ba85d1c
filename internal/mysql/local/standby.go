package local

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/mysql/variables"
)

// ExecUnlogged runs statements that make no GTID, and leaves a read-only server so. secrets are masked in errors.
func (s Server) ExecUnlogged(ctx context.Context, statements []string, secrets ...string) error {
	return s.execWithoutBinlogFresh(ctx, statements, secrets...)
}

// AccountsSQL returns the statements that create failoverd's accounts at a server of this series.
func (f Facts) AccountsSQL(accounts conn.Accounts) []string {
	return accountStatements(f, accounts, nil)
}

// ResetGTIDsSQL returns the statement that empties the binary log and gtid_executed.
func (f Facts) ResetGTIDsSQL() string {
	if f.version().ResetsBinaryLogs() {
		return "RESET BINARY LOGS AND GTIDS"
	}
	return "RESET MASTER"
}

// OpenForLoad lets administrators write until the next restart, and keeps scheduled events from changing what they load. A function may
// be from a time when the source trusted its creator.
func (s Server) OpenForLoad(ctx context.Context) error {
	return s.exec(ctx, "SET GLOBAL event_scheduler = OFF", "SET GLOBAL log_bin_trust_function_creators = ON",
		"SET GLOBAL super_read_only = OFF")
}

// Load runs a dump without the binary log, for as long as that takes. It stops at the first error.
func (s Server) Load(ctx context.Context, dump io.Reader) error {
	var complaint strings.Builder
	const session = "SET sql_log_bin = 0, foreign_key_checks = 0 /*!80400 , restrict_fk_on_non_standard_key = OFF */;\n" // 8.0 allows those
	in := io.MultiReader(strings.NewReader(session), dump)
	if err := s.runClient(ctx, in, io.Discard, &complaint, "--binary-mode", "--comments", "--max-allowed-packet=1G"); err != nil {
		return fmt.Errorf("mysql: %s", cmp.Or(errorLine(complaint.String(), nil), err.Error()))
	}
	return nil
}

// HoldLinks keeps the links that a clone brings from starting with the server.
func (s Server) HoldLinks(ctx context.Context) error {
	return s.exec(ctx, conn.HoldLinksSQL)
}

// DropHeldLinks removes all links, and undoes HoldLinks for the next start.
func (s Server) DropHeldLinks(ctx context.Context) error {
	return s.exec(ctx, "STOP REPLICA", "RESET REPLICA ALL", conn.ReleaseLinksSQL)
}

// HasHeartbeat reports whether the server has the table of the write probes.
func (s Server) HasHeartbeat(ctx context.Context) (bool, error) {
	rows, err := s.queryColumn(ctx, "SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'failoverd' AND TABLE_NAME = 'heartbeat'")
	return len(rows) > 0, err
}

// KnowsZone reports whether the server has the rules of a time zone.
func (s Server) KnowsZone(ctx context.Context, zone string) (bool, error) {
	rows, err := s.queryColumn(ctx, "SELECT CONVERT_TZ('2020-01-01', '+00:00', "+sqltext.String(zone)+") IS NOT NULL")
	return slices.Contains(rows, "1"), err
}

// WithoutClone returns what a server can take of the peer's profile if no clone replaces its data directory. A vendor's own plugins and
// variables are left out. The notes name such plugins. The error is a difference with which the server could not replicate.
func WithoutClone(peer, here variables.Profile, hasLibrary func(string) bool) (_ variables.Profile, notes []string, err error) {
	const letterCase = "lower_case_table_names"
	if theirs, ours := peer.Variables[letterCase], here.Variables[letterCase]; theirs != ours {
		return peer, nil, fmt.Errorf("the peer has %s = %s, and this server has %s", letterCase, theirs, ours)
	}
	peer.Variables, peer.Plugins, peer.Installed = maps.Clone(peer.Variables), maps.Clone(peer.Plugins), nil
	missing := (&Likeness{master: peer}).missingLibraries(here)
	for _, name := range slices.Sorted(maps.Keys(missing)) {
		if !hasLibrary(missing[name]) {
			notes = append(notes, fmt.Sprintf("The peer has %s, which is left out: this host lacks %s.", name, missing[name]))
			peer.Components = slices.DeleteFunc(slices.Clone(peer.Components), func(urn string) bool { return urn == name })
			delete(peer.Plugins, name)
			delete(missing, name)
		}
	}
	maps.DeleteFunc(peer.Variables, func(name, _ string) bool {
		_, exists := here.Variables[name]
		return variables.NeedsNewDataDirectory(name) || !exists && len(missing) == 0 && name != "expire_logs_days"
	})
	if strings.EqualFold(peer.Variables["time_zone"], "UTC") { // as at RDS. It then needs no table of zones.
		peer.Variables["time_zone"] = "+00:00"
	}
	return peer, notes, nil
}
