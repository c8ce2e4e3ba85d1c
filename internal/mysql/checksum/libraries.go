package checksum

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/verify"
)

const (
	// componentsSQL has the components in the order of their installation, for one may need another.
	componentsSQL = `SELECT component_urn FROM mysql.component ORDER BY component_id`
	// loadableFunctionsSQL leaves out the functions that come with MySQL, a plugin or a component.
	loadableFunctionsSQL = `SELECT LOWER(UDF_NAME), UDF_TYPE, UDF_RETURN_TYPE, UDF_LIBRARY FROM performance_schema.user_defined_functions
		WHERE UDF_LIBRARY IS NOT NULL`
)

// servesItsHost matches the components that only log, measure or back up their own server. MySQL, a vendor's package or a backup tool
// installs some of them unasked.
var servesItsHost = regexp.MustCompile(`component_(log_|audit_log|mysqlbackup|reference_cache|` +
	`option_tracker|scheduler|replication_)|telemetry`)

// readComponents reads what INSTALL COMPONENT has installed. That statement is not replicated.
func (c *catalog) readComponents() {
	for i, row := range c.rows(componentsSQL) {
		urn := sqltext.OneLineString(strings.TrimSuffix(row[0], ".so"))
		c.add(verify.Object{Kind: verify.Component, Name: urn, Position: i, Idle: servesItsHost.MatchString(urn),
			Create: "INSTALL COMPONENT " + urn + ";"})
	}
}

// returnTypes has the word of CREATE FUNCTION for each type of performance_schema.
var returnTypes = map[string]string{"char": "STRING", "integer": "INTEGER", "double": "REAL", "decimal": "DECIMAL"}

// readLoadableFunctions reads what CREATE FUNCTION … SONAME has loaded.
func (c *catalog) readLoadableFunctions() {
	for _, row := range c.rows(loadableFunctionsSQL) {
		name := sqltext.Identifier(row[0])
		kind := "FUNCTION"
		if row[1] == "aggregate" {
			kind = "AGGREGATE FUNCTION"
		}
		definition := fmt.Sprintf("%s %s RETURNS %s SONAME %s", kind, name, returnTypes[row[2]], sqltext.OneLineString(row[3]))
		c.add(verify.Object{Kind: verify.LoadableFunction, Name: name, Text: definition, Create: "CREATE " + definition + ";",
			Drop: "DROP FUNCTION " + name + ";"})
	}
}
