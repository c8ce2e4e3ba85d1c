package load

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"time"
	_ "time/tzdata" // the machine may have no zoneinfo

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// createTimeZones loads the named time zones that the source has, because events and statements in the binary log may use any of them.
func (s *Server) createTimeZones(ctx context.Context, cn *sql.Conn) error {
	wanted := append(slices.Clone(s.job.Schema.TimeZones), s.job.Schema.Settings["time_zone"])
	for _, o := range s.job.Schema.Objects {
		wanted = append(wanted, o.TimeZone)
	}
	there, err := conn.Column[string](ctx, cn, zonesSQL)
	if err != nil {
		return err
	}
	slices.Sort(wanted)
	var unknown []string
	var zones []*time.Location
	for _, name := range slices.Compact(wanted) {
		if name == "" || name == "SYSTEM" || strings.ContainsAny(name[:1], "+-") || slices.Contains(there, name) {
			continue
		}
		zone, err := time.LoadLocation(name)
		if err != nil {
			unknown = append(unknown, name)
			continue
		}
		zones = append(zones, zone)
	}
	if err := insertZones(ctx, cn, zones); err != nil {
		return fmt.Errorf("time zones: %w", err)
	}
	if len(unknown) > 0 {
		s.notify(snapshot.Note{Text: "time zones of the source that are not known here: " + strings.Join(unknown, ", ") +
			"; mysql_tzinfo_to_sql loads them"})
	}
	return nil
}

// insertZones fills the time zone tables as mysql_tzinfo_to_sql would, up to the end of the TIMESTAMP range. It inserts in bulk, because
// there are usually about 600 zones.
func insertZones(ctx context.Context, cn *sql.Conn, zones []*time.Location) error {
	if len(zones) == 0 {
		return nil
	}
	tx, err := cn.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback() //nolint:errcheck // after Commit it does nothing
	var id int
	if err := tx.QueryRowContext(ctx, lastZoneSQL).Scan(&id); err != nil {
		return err
	}
	var ids, names, kinds, changes []string
	for _, zone := range zones {
		id++
		ids = append(ids, fmt.Sprintf("(%d, 'N')", id))
		names = append(names, fmt.Sprintf("('%s', %d)", strings.ReplaceAll(zone.String(), "'", "''"), id))
		k, c := zoneRows(id, zone)
		kinds, changes = append(kinds, k...), append(changes, c...)
	}
	for _, part := range []struct {
		statement string
		rows      []string
	}{{addZonesSQL, ids}, {addZoneKindsSQL, kinds}, {addZoneChangesSQL, changes}, {addZoneNamesSQL, names}} {
		for some := range slices.Chunk(part.rows, 10_000) { // less than 1 MB
			if _, err := tx.ExecContext(ctx, part.statement+strings.Join(some, ", ")); err != nil {
				return err
			}
		}
	}
	return tx.Commit()
}

// zoneRows returns a zone's rows for mysql.time_zone_transition_type (kinds) and mysql.time_zone_transition (changes).
func zoneRows(id int, zone *time.Location) (kinds, changes []string) {
	var known []string
	for at := time.Unix(-1<<31, 0).In(zone); !at.IsZero() && at.Unix() < 1<<31; {
		abbreviation, offset := at.Zone()
		dst := 0
		if at.IsDST() {
			dst = 1
		}
		kind := fmt.Sprintf("%d, %d, '%s'", offset, dst, abbreviation[:min(8, len(abbreviation))])
		if !slices.Contains(known, kind) {
			kinds = append(kinds, fmt.Sprintf("(%d, %d, %s)", id, len(known), kind))
			known = append(known, kind)
		}
		changes = append(changes, fmt.Sprintf("(%d, %d, %d)", id, at.Unix(), slices.Index(known, kind)))
		_, at = at.ZoneBounds()
	}
	return kinds, changes
}
