package changes

import (
	"crypto/rand"
	"crypto/rsa"
	"testing"

	"github.com/go-mysql-org/go-mysql/client"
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

func TestReplaySourceRefusesWhatNoReplayNeeds(t *testing.T) {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	require.NoError(t, err)
	s, err := startSource(t.Context(), "127.0.0.1", "8.4.0", nil, false, &sourceIdentity{key: key})
	require.NoError(t, err)
	defer s.close()
	for want, command := range map[string][]byte{
		"a replay is read by GTID":           append([]byte{gomysql.COM_BINLOG_DUMP, 4, 0, 0, 0, 0, 0, 1, 0, 0, 0}, "binlog.000001"...),
		"command 9 is not known in a replay": {gomysql.COM_STATISTICS},
	} {
		c, err := client.Connect(s.listener.Addr().String(), s.user, s.password, "any")
		require.NoError(t, err, "a default database does no harm")
		defer c.Close()
		c.ResetSequence()
		require.NoError(t, c.WritePacket(append(make([]byte, 4), command...)))
		_, err = c.ReadOKPacket()
		assert.ErrorContains(t, err, want)
	}
}
