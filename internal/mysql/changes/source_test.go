package changes

import (
	"testing"

	gomysql "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The library keeps closed results in a pool, with the types of their columns. A drill has closed some before it replays.
func TestReplaySourceAnswersQueriesAfterResultPoolReuse(t *testing.T) {
	for range 20 { // the pool may drop one
		used := gomysql.NewResultset(1)
		used.Fields[0] = &gomysql.Field{Type: gomysql.MYSQL_TYPE_DOUBLE}
		gomysql.NewResult(used).Close()

		answer, err := new(session).HandleQuery("SELECT @source_binlog_checksum")
		require.NoError(t, err)
		assert.Equal(t, []gomysql.RowData{gomysql.RowData("\x04NONE")}, answer.RowDatas)
	}
}
