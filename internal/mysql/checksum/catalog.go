package checksum

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/topology/mysqlversion"
	"github.com/failoverd/failoverd/internal/verify"
)

// catalog is a verify.Catalog that is being read.
type catalog struct {
	verify.Catalog
	// rows runs a query. After an error it returns nothing.
	rows func(query string) [][]string
	// definers has the definers of views and stored programs, as user@host.
	definers map[string]bool
}

func (c *catalog) add(o verify.Object) { c.Objects[o.String()] = o }

// revealedBy has the global privilege without which the server hides objects of a kind, and gives no error.
var revealedBy = []struct {
	kind      verify.ObjectKind
	privilege string
}{{verify.View, "SHOW VIEW"}, {verify.Trigger, "TRIGGER"}, {verify.Event, "EVENT"}}

// Catalog reads the data dictionary, the grant tables and MySQL's other own tables. It opens no table of the application.
func (s *server) Catalog(ctx context.Context) (verify.Catalog, error) {
	var err error
	c := catalog{definers: map[string]bool{},
		Objects: map[string]verify.Object{}, Places: map[verify.Name]bool{}, Users: map[string]bool{}}
	c.rows = func(query string) (rows [][]string) {
		if err == nil {
			rows, err = s.query(ctx, s.db, readTimeout, query)
		}
		return rows
	}
	granted := slices.Concat(c.rows(grantsSQL)...)
	s.renewSessions()
	for _, row := range c.rows(placesSQL) {
		c.Places[verify.Name{Database: row[0], Table: row[1]}] = true
	}
	views := c.readViews()
	c.readPrograms()
	c.readForeignKeys()
	c.readChecks()
	c.readPartitions()
	c.readAccounts(s.own)
	c.readZones()
	c.readComponents()
	c.readLoadableFunctions()
	for _, row := range c.rows(versionSQL) {
		c.Version = mysqlversion.Parse(row[0])
	}
	var lacking []string
	for _, need := range revealedBy {
		revoked := slices.ContainsFunc(granted, regexp.MustCompile(`^REVOKE [A-Z, ]*\b`+need.privilege+`\b`).MatchString)
		if !revoked && len(conn.NotGranted(granted, []string{need.privilege}, nil)) == 0 {
			continue
		}
		lacking = append(lacking, need.privilege)
		if need.kind != verify.View || views > 0 {
			c.Hidden = append(c.Hidden, need.kind)
		}
	}
	if err == nil && len(lacking) > 0 {
		c.Grant, err = s.grantOf(ctx, lacking)
	}
	return c.Catalog, err
}

// program returns the object for a row that begins with database, name and definer. All further values are its definition.
func (c *catalog) program(kind verify.ObjectKind, row []string) verify.Object {
	name := verify.Name{Database: row[0], Table: row[1]}
	c.definers[row[2]] = true
	return verify.Object{Kind: kind, Name: name.String(), Of: name, Text: strings.Join(row[2:], "\x00"),
		Drop: fmt.Sprintf("DROP %s IF EXISTS %s;", strings.ToUpper(string(kind)), name)}
}

func (c *catalog) readViews() (n int) {
	broken := map[verify.Name]bool{}
	for _, row := range c.rows(brokenViewsSQL) {
		broken[verify.Name{Database: row[0], Table: row[1]}] = true
	}
	rows := c.rows(viewsSQL)
	for _, row := range rows {
		o := c.program(verify.View, row)
		o.Idle, o.Drop = broken[o.Of], "" // its source replaces it
		c.add(o)
	}
	return len(rows)
}

func (c *catalog) readPrograms() {
	parameters := map[[3]string]string{}
	for _, row := range c.rows(parametersSQL) {
		parameters[[3]string(row)] += strings.Join(row[3:], " ") + ","
	}
	for _, row := range c.rows(routinesSQL) {
		o := c.program(verify.ObjectKind(strings.ToLower(row[0])), row[1:])
		o.Text, o.Group = parameters[[3]string(row)]+o.Text, routineGroup(row[0], o.Of)
		c.add(o)
	}
	for _, row := range c.rows(triggersSQL) {
		o := c.program(verify.Trigger, row[1:])
		o.Position, _ = strconv.Atoi(row[0])
		o.Of.Table = row[4]
		o.Group = strings.Join([]string{o.Of.String(), row[5], row[6]}, " ")
		c.add(o)
	}
	for _, row := range c.rows(eventsSQL) {
		o := c.program(verify.Event, row[1:])
		o.State = verify.EventState(row[0])
		c.add(o)
	}
}

// routineGroup returns the Group of a routine and of its grants. The names of routines have no case.
func routineGroup(kind string, name verify.Name) string {
	return kind + " " + sqltext.Identifier(name.Database, strings.ToLower(name.Table))
}

// readForeignKeys names each key by what it does. Its own name is often made by the server, and means nothing to an application.
func (c *catalog) readForeignKeys() {
	columns, referenced := map[[3]string][]string{}, map[[3]string][]string{}
	for _, row := range c.rows(keyColumnsSQL) {
		key := [3]string(row)
		columns[key], referenced[key] = append(columns[key], row[3]), append(referenced[key], row[4])
	}
	for _, row := range c.rows(foreignKeysSQL) {
		key, table := [3]string(row), verify.Name{Database: row[0], Table: row[1]}
		rules := strings.NewReplacer(" ON DELETE RESTRICT", "", " ON DELETE NO ACTION", "", " ON UPDATE RESTRICT", "",
			" ON UPDATE NO ACTION", "").Replace(" ON DELETE " + row[5] + " ON UPDATE " + row[6]) // InnoDB takes both for the default
		does := fmt.Sprintf("(%s) REFERENCES %s (%s)%s", sqltext.Identifiers(columns[key], ", "), sqltext.Identifier(row[3], row[4]),
			sqltext.Identifiers(referenced[key], ", "), rules)
		c.add(verify.Object{Kind: verify.ForeignKey, Name: table.String() + " " + does, Of: table,
			Create: fmt.Sprintf("ALTER TABLE %s ADD CONSTRAINT %s FOREIGN KEY %s;", table, sqltext.Identifier(row[2]), does),
			Drop:   fmt.Sprintf("ALTER TABLE %s DROP FOREIGN KEY %s;", table, sqltext.Identifier(row[2]))})
	}
}

// Source reads the statements that make an object.
func (s *server) Source(ctx context.Context, o verify.Object) (verify.Source, error) {
	switch o.Kind {
	case verify.TimeZones:
		return zonesSource(o.Zones), nil
	case verify.Checks, verify.Partitions:
		return s.tableSource(ctx, o)
	}
	return s.programSource(ctx, o)
}

// programSource reads a view or stored program by SHOW CREATE. information_schema has its text without the escapes.
func (s *server) programSource(ctx context.Context, o verify.Object) (verify.Source, error) {
	rows, err := s.queryShort(ctx, "SHOW CREATE "+strings.ToUpper(string(o.Kind))+" "+o.Name)
	if err != nil {
		return verify.Source{}, err
	}
	row := rows[0]
	var mode, zone, create, charset, collation string
	switch o.Kind {
	case verify.View:
		create, charset, collation = row[1], row[2], row[3]
	case verify.Event:
		mode, zone, create, charset, collation = row[1], row[2], row[3], row[4], row[5]
	default:
		mode, create, charset, collation = row[1], row[2], row[3], row[4]
	}
	if create == "" {
		return verify.Source{}, fmt.Errorf("server %s does not show %s", s.cfg.Addr, o)
	}
	if !strings.HasPrefix(charset, "utf8") { // it is in the character set of the client that made it
		create, err = s.queryValue(ctx, fmt.Sprintf(toUTF8SQL, create, sqltext.Identifier(charset)))
	}
	create = strings.ReplaceAll(create, "\r\n", "\n") // as the mysql client does
	plain, settings := create, fmt.Sprintf("sql_mode = %s, collation_connection = %s", sqltext.String(mode), sqltext.String(collation))
	switch o.Kind {
	case verify.View:
		create = strings.Replace(create, "CREATE ", "CREATE OR REPLACE ", 1)
	case verify.Event:
		plain, settings = sqltext.WithoutEventStatus(create), settings+", time_zone = "+sqltext.String(zone)
		if o.State != verify.Disabled { // one that was made asleep at a replica would never be woken there
			create = plain
		}
	}
	source := verify.Source{Comparable: mode + " " + zone + " " + sqltext.ComparableProgram(plain, mode)}
	if !sqltext.HasPassword(create) && isPrintable(create) {
		source.Create = fmt.Sprintf("USE %s;\nSET %s;\nDELIMITER ;;\n%s\n;;\nDELIMITER ;", sqltext.Identifier(o.Of.Database), settings, create)
	}
	return source, err
}

// isPrintable reports whether a statement survives being printed, and copied from a terminal.
func isPrintable(statement string) bool {
	return !strings.ContainsFunc(statement, func(r rune) bool {
		return r == utf8.RuneError || (unicode.IsControl(r) && r != '\n' && r != '\t')
	})
}
