package sqltext

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestApplierErrorShowsNoHashOrPassword(t *testing.T) {
	const plain = "Error 'Unknown options given' on query. Default database: ''. Query: 'DROP TABLE t'"
	for message, want := range map[string]string{
		"on query. Query: 'CREATE USER 'a'@'%' IDENTIFIED WITH 'x' AS '*D82''":    "on query. Query: 'CREATE USER 'a'@'%' IDENTIFIED WITH 'x' …",
		"Query: 'CREATE SERVER s FOREIGN DATA WRAPPER w OPTIONS (PASSWORD 'pw')'": "Query: 'CREATE SERVER s FOREIGN DATA WRAPPER w OPTIONS …",
		"use near 'AS '*D82'' at line 1'. Query: 'ALTER USER a IDENTIFIED AS '*D": "use at line 1'. Query: 'ALTER USER a IDENTIFIED …",
		plain: plain,
	} {
		assert.Equal(t, want, ApplierErrorWithoutSecrets(0, message))
	}
}
