package topology

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestApplierErrorIsToldInAFewWordsWithoutValues(t *testing.T) {
	const worker = "Worker 1 failed executing transaction 'a:7' at source log binlog.000002, end_log_pos 931; "
	for text, want := range map[string]string{
		"error 1062: " + worker + "Could not execute Write_rows event on table shop.customers; Duplicate entry 'ann' for key " +
			"'customers.PRIMARY', Error_code: 1062; handler error HA_ERR_FOUND_DUPP_KEY": "duplicate key in shop.customers",
		"error 1032: " + worker + "Could not execute Update_rows event on table shop.t; Can't find record in 't'": "missing row in shop.t",
		"error 1146: " + worker + "Error executing row event: 'Table 'shop.t' doesn't exist'":                     "missing table (shop.t)",
		"error 13146: " + worker + "Column 1 of table 'shop.t' cannot be " +
			"converted": "different column type in shop.t",
		"error 1062: Error 'Duplicate entry' on query. Query: 'INSERT INTO t VALUES (\"table 'secret'\")'": "duplicate key",
		"error 9999: Something new. It has a 'secret'":                                                     "error 9999",
	} {
		assert.Equal(t, want, Link{SQLError: text}.ApplierFault())
	}
}
