package checksum

import (
	"fmt"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/verify"
)

// rowHashSQL returns an SQL expression for 64 bits of a row's SHA-256. Each string is preceded by its length, because it may look like NULL
// or contain a comma.
func rowHashSQL(t verify.Table) string {
	parts := []string{"_binary''"}
	for _, c := range t.Columns {
		value := sqltext.Identifier(c.Name)
		switch c.Type {
		case "float", "double":
			value += " + 0e0" // the text of a FLOAT has six digits only
		case "tinyint", "smallint", "mediumint", "int", "bigint", "decimal", "bit", "year", "date", "time", "datetime", "timestamp":
		case "char", "varchar", "binary", "varbinary":
			parts = append(parts, "IFNULL(LENGTH("+value+"), -1)")
		case "enum", "set":
			value = "CAST(" + value + " AS UNSIGNED)"
		default:
			value = "SHA2(" + value + ", 256)" // it may be longer than max_allowed_packet
		}
		parts = append(parts, "IFNULL(CAST("+value+" AS BINARY), 'NULL')")
	}
	return "CAST(CONV(LEFT(SHA2(CONCAT(" + strings.Join(parts, ", ',', ") + "), 256), 16), 16, 10) AS UNSIGNED)"
}

// countAndSumSQL returns a select list that counts rows and adds up hash, the SQL expression of a row's hash. With XOR, two equal rows
// would cancel out. A row without a hash makes the sum negative.
func countAndSumSQL(hash string) string {
	return fmt.Sprintf("COUNT(*), SUM(IFNULL(%s, -1%s))", hash, strings.Repeat("0", 35))
}
