package changes

import (
	"encoding/binary"
	"hash/crc32"
	"slices"
	"testing"

	"github.com/go-mysql-org/go-mysql/replication"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql/event"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/binlog"
)

func TestOmittedAccountAndEventDDLBecomesEmptyTransactions(t *testing.T) {
	header := make([]byte, replication.EventHeaderSize)
	header[4] = byte(replication.QUERY_EVENT)
	for _, like := range [][]byte{header, binary.LittleEndian.AppendUint32(slices.Clone(header), crc32.ChecksumIEEE(header))} {
		for statement, omitted := range map[string]bool{
			"CREATE USER 'a'@'%' IDENTIFIED WITH 'x'": true, "/* deploy */ grant select on a.* to b": true, "drop role r": true,
			"CREATE DEFINER=`a b`@`%` EVENT e ON SCHEDULE AT NOW() DO SET @a = 1": true, "/*!50106 DROP*/ /*!50106 EVENT e */": true,
			"ALTER DEFINER = CURRENT_USER() EVENT e ENABLE": true, "CREATE DEFINER=`a`@`%` PROCEDURE p() DROP EVENT e": false,
			"CREATE TABLE event (user INT)": false, "DROP TABLE user": false,
		} {
			var sent []string
			o := omitter{omit: binlog.Omit{Accounts: true, Events: true}, second: true}
			require.NoError(t, o.send(binlog.Event{Raw: event.NewQueryEvent(like, statement), Ends: true}, func(raw []byte) error {
				q, _ := event.ParseQuery(raw)
				sent = append(sent, q.Text)
				assert.Equal(t, event.HasChecksum(like), event.HasChecksum(raw))
				return nil
			}))
			assert.Equal(t, map[bool][]string{true: {"BEGIN", "COMMIT"}, false: {statement}}[omitted], sent)
		}
	}
}

func TestPartialRestoreIgnoresOnlyUnrelatedStatements(t *testing.T) {
	scope := binlog.Scope{Databases: []string{"blog"}, Tables: []snapshot.TableID{{Database: "shop", Name: "orders"}}}
	for statement, want := range map[string]bool{
		"BEGIN": false, "ALTER TABLE items ADD n INT": false, "CREATE USER a": false, "DROP DATABASE other": false,
		"RENAME TABLE a TO b, c TO Orders": true, "ALTER TABLE p EXCHANGE PARTITION x WITH TABLE orders": true, "DROP DATABASE shop": true,
		"CREATE TABLE blog.new (i INT)": true, "UPDATE items SET n = f()": true, "XA COMMIT X'61',X'',1": true,
	} {
		assert.Equal(t, want, mayChangeSchema(event.Query{Text: statement, Database: "shop"}, scope), statement)
	}
	assert.True(t, mayChangeSchema(event.Query{Text: "DROP PROCEDURE p", Database: "blog"}, scope))
	for statement, want := range map[string]bool{"ALTER USER 'app'@'%' ACCOUNT LOCK": true, "DROP ROLE r": true, "CREATE USER b": false} {
		assert.Equal(t, want, mayChangeSchema(event.Query{Text: statement}, binlog.Scope{Users: []string{"app"}}), statement)
	}
}
