package checksum

import (
	"bytes"
	"compress/zlib"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/failoverd/failoverd/internal/verify"
)

// These statements read the time zone tables. They leave out the copies below posix/ and right/, which newer builds of tzdata lack, and
// the names that stand for a choice of the host.
const (
	zoneNamesFrom = ` FROM mysql.time_zone_name WHERE Name NOT LIKE 'posix/%' AND Name NOT LIKE 'right/%'
		AND Name NOT IN ('localtime', 'posixrules', 'Factory')`
	zoneNamesSQL = `SELECT Time_zone_id, Name` + zoneNamesFrom + ` AND Time_zone_id IN (SELECT Time_zone_id FROM mysql.time_zone)`
	// zoneTypesSQL has first the type that MySQL takes before a zone's first transition.
	zoneTypesSQL = `SELECT Time_zone_id, Transition_type_id, Offset FROM mysql.time_zone_transition_type
		WHERE Time_zone_id IN (SELECT Time_zone_id` + zoneNamesFrom + `) ORDER BY Is_DST, Transition_type_id`
	// zoneTransitionsSQL ends where mysql_tzinfo_to_sql does, in 2038.
	zoneTransitionsSQL = `SELECT Time_zone_id, Transition_type_id, Transition_time FROM mysql.time_zone_transition
		WHERE Time_zone_id IN (SELECT Time_zone_id` + zoneNamesFrom + `) AND Transition_time < 2147483647
		ORDER BY Time_zone_id, Transition_time`
)

// zone has what decides the answers of a time zone. MySQL converts no time before 1970. So it has no earlier transitions, and no
// abbreviations or numbers of rows, which depend on the build of tzdata.
type zone struct {
	// offsets are seconds east of UTC. The first holds in 1970.
	offsets []int
	// changes each have the seconds since the change before, or since 1970, and the index of the new offset.
	changes [][2]int
	// latest is the time of the last change, and offset what holds from then on.
	latest, offset int
}

// change adds a transition. They must come in their order.
func (z *zone) change(at, offset int) {
	if at <= 0 {
		*z = zone{offsets: []int{offset}, changes: [][2]int{}, offset: offset}
	}
	if offset == z.offset {
		return
	}
	if !slices.Contains(z.offsets, offset) {
		z.offsets = append(z.offsets, offset)
	}
	z.changes = append(z.changes, [2]int{at - z.latest, slices.Index(z.offsets, offset)})
	z.latest = at
	z.offset = offset
}

// String returns the offsets and the changes as two members of a JSON array.
func (z *zone) String() string {
	offsets, _ := json.Marshal(z.offsets) // numbers cannot fail
	changes, _ := json.Marshal(z.changes)
	return string(offsets) + "," + string(changes)
}

// readZones adds one object for all named time zones, unless the server has none.
func (c *catalog) readZones() {
	names := c.rows(zoneNamesSQL)
	if len(names) == 0 {
		return
	}
	byID := map[string]*zone{}
	offsets := map[[2]string]int{}
	for _, row := range c.rows(zoneTypesSQL) {
		offset, _ := strconv.Atoi(row[2])
		offsets[[2]string(row)] = offset
		if byID[row[0]] == nil {
			byID[row[0]] = &zone{}
			byID[row[0]].change(0, offset)
		}
	}
	for _, row := range c.rows(zoneTransitionsSQL) {
		if z := byID[row[0]]; z != nil {
			at, _ := strconv.Atoi(row[2])
			z.change(at, offsets[[2]string(row)])
		}
	}
	o := verify.Object{Kind: verify.TimeZones, Name: "tables", Zones: map[string]string{}}
	for _, row := range names {
		if z := byID[row[0]]; z != nil {
			o.Zones[row[1]] = z.String()
		}
	}
	o.Text = zonesJSON(o.Zones)
	c.add(o)
}

// zonesJSON returns an array with the names, the offsets and the changes of each zone. Names for the same answers share a zone.
func zonesJSON(zones map[string]string) string {
	names := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(zones)) {
		names[zones[name]] = append(names[zones[name]], name)
	}
	var all []string
	for _, answers := range slices.Sorted(maps.Keys(names)) {
		list, _ := json.Marshal(names[answers]) // strings cannot fail
		all = append(all, "["+string(list)+","+answers+"]")
	}
	return "[" + strings.Join(all, ",") + "]"
}

// loadZonesSQL adds zones in one transaction, and points their names at them. Its numbers are far from those that a master may send later.
const loadZonesSQL = `-- The offsets of the time zones since 1970, as compressed JSON. A zone that this server has used changes at its next start.
SET @zones = CONVERT(UNCOMPRESS(FROM_BASE64('
%s')) USING utf8mb4);
SET @id = (SELECT GREATEST(1000000, COALESCE(MAX(Time_zone_id), 0)) FROM mysql.time_zone);
START TRANSACTION;
INSERT INTO mysql.time_zone SELECT @id + n, 'N' FROM JSON_TABLE(@zones, '$[*]' COLUMNS (n FOR ORDINALITY)) z;
REPLACE INTO mysql.time_zone_name SELECT zone, @id + n
  FROM JSON_TABLE(@zones, '$[*]' COLUMNS (n FOR ORDINALITY, NESTED PATH '$[0][*]' COLUMNS (zone CHAR(64) PATH '$'))) z;
INSERT INTO mysql.time_zone_transition_type SELECT @id + n, i - 1, east, 0, ''
  FROM JSON_TABLE(@zones, '$[*]' COLUMNS (n FOR ORDINALITY, NESTED PATH '$[1][*]' COLUMNS (i FOR ORDINALITY, east INT PATH '$'))) z;
INSERT INTO mysql.time_zone_transition SELECT @id + n, SUM(later) OVER (PARTITION BY n ORDER BY i), kind
  FROM JSON_TABLE(@zones, '$[*]' COLUMNS (n FOR ORDINALITY,
  NESTED PATH '$[2][*]' COLUMNS (i FOR ORDINALITY, later BIGINT PATH '$[0]', kind INT PATH '$[1]'))) z WHERE i IS NOT NULL;
COMMIT;`

// zonesSource returns the script that gives a server these zones. It carries them, because mysql_tzinfo_to_sql would load whatever
// release of tzdata the host has.
func zonesSource(zones map[string]string) verify.Source {
	text := zonesJSON(zones)
	packed := bytes.NewBuffer(binary.LittleEndian.AppendUint32(nil, uint32(len(text)))) // as COMPRESS() begins
	w := zlib.NewWriter(packed)
	_, _ = w.Write([]byte(text)) // a buffer cannot fail
	_ = w.Close()
	var lines []string
	for line := range slices.Chunk(packed.Bytes(), 96) {
		lines = append(lines, base64.StdEncoding.EncodeToString(line))
	}
	return verify.Source{Comparable: text, Create: fmt.Sprintf(loadZonesSQL, strings.Join(lines, "\n"))}
}
