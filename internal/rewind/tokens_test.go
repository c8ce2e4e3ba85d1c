package rewind

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/test/sqltest"
)

func TestSQLCommentsDoNotAffectAllowListDecision(t *testing.T) {
	plain := dialect{utf8: true}
	for _, statement := range []string{"ALTER TABLE d . t ADD w INT , DROP v", "ALTER TABLE t DISCARD TABLESPACE", "DROP DATABASE d"} {
		for _, sql := range sqltest.Commented(statement, sqltest.Portable) {
			assert.Equal(t, allowed(plain, statement, mysql97), allowed(plain, sql, mysql97), sql)
		}
	}
	assert.ErrorIs(t, allowed(plain, "DROP /*!80400 */ TABLE t", mysql97), errUnclear)
}
