package checksum

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/verify"
)

const (
	// checkClausesSQL and checksSQL are not joined, for the server would read all constraints again for each check.
	checkClausesSQL = `SELECT CONSTRAINT_SCHEMA, CONSTRAINT_NAME, SHA2(CHECK_CLAUSE, 256) FROM information_schema.CHECK_CONSTRAINTS`
	checksSQL       = `SELECT TABLE_SCHEMA, TABLE_NAME, CONSTRAINT_NAME, ENFORCED FROM information_schema.TABLE_CONSTRAINTS
		WHERE CONSTRAINT_TYPE = 'CHECK' AND TABLE_SCHEMA` + userSchema + ` ORDER BY CONSTRAINT_NAME`
	// partitionsSQL leaves out the statistics, for which the server would open every table.
	partitionsSQL = `SELECT TABLE_SCHEMA, TABLE_NAME, PARTITION_METHOD, PARTITION_EXPRESSION, SUBPARTITION_METHOD, SUBPARTITION_EXPRESSION,
		PARTITION_NAME, SUBPARTITION_NAME, PARTITION_DESCRIPTION FROM information_schema.PARTITIONS
		WHERE PARTITION_NAME IS NOT NULL AND TABLE_SCHEMA` + userSchema + ` ORDER BY PARTITION_ORDINAL_POSITION, SUBPARTITION_ORDINAL_POSITION`
)

// readChecks adds one object for the CHECK constraints of each table. Their names are often made by the server, and are not compared.
func (c *catalog) readChecks() {
	clauses := map[[2]string]string{}
	for _, row := range c.rows(checkClausesSQL) {
		clauses[[2]string(row)] = row[2]
	}
	for table, rows := range byTable(c.rows(checksSQL)) {
		var demands, drops []string
		for _, row := range rows {
			demands = append(demands, clauses[[2]string{table.Database, row[0]}]+" "+row[1])
			drops = append(drops, "DROP CHECK "+sqltext.Identifier(row[0]))
		}
		slices.Sort(demands)
		c.add(verify.Object{Kind: verify.Checks, Name: table.String(), Of: table, Text: strings.Join(demands, ","),
			Drop: fmt.Sprintf("ALTER TABLE %s %s;", table, strings.Join(drops, ", "))})
	}
}

// readPartitions adds one object for each partitioned table.
func (c *catalog) readPartitions() {
	for table, rows := range byTable(c.rows(partitionsSQL)) {
		c.add(verify.Object{Kind: verify.Partitions, Name: table.String(), Of: table, Text: strings.Join(slices.Concat(rows...), "\x00"),
			Drop: fmt.Sprintf("ALTER TABLE %s REMOVE PARTITIONING;", table)})
	}
}

// byTable groups rows that begin with a database and a table, and cuts those two off.
func byTable(rows [][]string) map[verify.Name][][]string {
	out := map[verify.Name][][]string{}
	for _, row := range rows {
		table := verify.Name{Database: row[0], Table: row[1]}
		out[table] = append(out[table], row[2:])
	}
	return out
}

// tableSource reads the checks or the partitions of a table by SHOW CREATE TABLE. information_schema garbles their strings.
func (s *server) tableSource(ctx context.Context, o verify.Object) (verify.Source, error) {
	rows, err := s.queryShort(ctx, "SHOW CREATE TABLE "+o.Name)
	if err != nil {
		return verify.Source{}, err
	}
	definition, err := sqltext.ParseDefinition(rows[0][1])
	if err != nil {
		return verify.Source{}, err
	}
	comparable, clauses := checksOf(definition)
	if o.Kind == verify.Partitions {
		comparable, clauses = partitionsOf(definition)
	}
	source := verify.Source{Comparable: strings.Join(comparable, "\x00")}
	if clauses != "" && isPrintable(clauses) {
		source.Create = fmt.Sprintf("SET NAMES utf8mb4, sql_mode = 'ALLOW_INVALID_DATES';\nALTER TABLE %s %s;", o.Name, clauses)
	}
	return source, nil
}

// checksOf returns what a table's checks demand, and the clauses of ALTER TABLE that add them.
func checksOf(table sqltext.Definition) (demands []string, clauses string) {
	var adds []string
	for _, item := range table.Items {
		if _, demand := sqltext.CutCheck(table.ComparableItem(item)); demand != "" {
			demands = append(demands, demand)
			adds = append(adds, "ADD "+item)
		}
	}
	slices.Sort(demands)
	return demands, strings.Join(adds, ",\n  ")
}

// partitionsOf returns the words of a table's partitions, and the clause of ALTER TABLE that makes them.
func partitionsOf(table sqltext.Definition) (words []string, clause string) {
	_, clause, _ = strings.Cut(table.Tail, "\n") // the options are one line
	return sqltext.ComparableWords(clause), clause
}
