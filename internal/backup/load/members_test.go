package load

import (
	"bytes"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/backup/dump"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
	"github.com/failoverd/failoverd/internal/snapshot/take"
	"github.com/failoverd/failoverd/internal/test/objecttest"
	"github.com/failoverd/failoverd/testenv/loadtest"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

func TestFourByteEnumMembersAreRestoredOrReported(t *testing.T) {
	source, target := loadtest.Servers(t)
	copier := mysql.Account{User: "copier", Password: "copier"}
	loadtest.Do(t, source, dump.Grants(copier)...)
	loadtest.Do(t, source, "CREATE DATABASE a CHARSET utf8mb4",
		`CREATE TABLE a.reaction (id INT PRIMARY KEY, r ENUM('👍 yes', '👎 it''s no', 'what?', 'é') DEFAULT '👎 it''s no',
		 s SET('a👍', 'b', 'c👎') DEFAULT 'a👍,b', u ENUM('👍', 'x') CHARSET utf16, d VARCHAR(9) DEFAULT 'x👍',
		 g ENUM('👍', '👎') COLLATE utf8mb4_bin AS (IF(id = 1, '👍', '👎')) STORED, narrow ENUM('why?') CHARSET latin1)`,
		"INSERT INTO a.reaction (id, r, s, u) VALUES (1, 1, 5, 1), (2, 3, 2, 2)",
		"CREATE FUNCTION a.mood() RETURNS ENUM('👍', 'x') DETERMINISTIC RETURN 'x'")
	mysqltest.AsRoot(t, source, "SET sql_mode = ''", // or members that are cut alike are refused
		"CREATE TABLE a.converted (e ENUM('größe', 'grün', 'x') PRIMARY KEY, s SET('a', 'ü', 'ö')) CHARSET latin1",
		"INSERT INTO a.converted VALUES (1, 3), (2, 4)", "ALTER TABLE a.converted CONVERT TO CHARACTER SET utf8mb4",
		"SET sql_mode = DEFAULT")
	codec, err := snapshot.NewCodec()
	require.NoError(t, err)
	store := objecttest.NewMemory()
	const rows = "SELECT CONCAT_WS('|', r, s, CONVERT(u USING utf8mb4), d, g) COLLATE utf8mb4_bin FROM a.reaction ORDER BY id"
	copyOf := func(t *testing.T, epoch uint64) (notes string, m snapshot.Manifest) {
		loadtest.Do(t, source, "SET GLOBAL super_read_only = ON")
		before := loadtest.Words(t, source, executedSQL)
		m, err := take.Logical(t.Context(), take.Request{Source: dump.New(mysql.Config{Addr: source.Addr(), Account: copier}),
			Store: store, Codec: codec, Product: "shop", Epoch: epoch, Server: source.Name, Workers: 1})
		require.NoError(t, err)
		assert.Equal(t, before, loadtest.Words(t, source, executedSQL), "reading the members is no transaction")
		loadtest.Do(t, source, "SET GLOBAL read_only = OFF")
		loadtest.Empty(t, target)
		report, err := restore.LoadSnapshot(t.Context(), restore.LoadRequest{Store: store, Codec: codec, Manifest: m,
			Target: newTarget(t, target, Options{}), Workers: 1})
		require.NoError(t, err)
		for _, n := range report.Notes {
			assert.False(t, n.Differs, n.Text)
			notes += n.Text + "\n"
		}
		return notes, m
	}

	t.Run("with the privilege", func(t *testing.T) {
		notes, m := copyOf(t, 1)
		assert.Equal(t, loadtest.Words(t, source, rows), loadtest.Words(t, target, rows))
		assert.NotContains(t, notes, "reaction")
		const converted = "SELECT CONCAT(HEX(e), '|', HEX(s)) FROM a.converted ORDER BY e"
		assert.Equal(t, loadtest.Words(t, source, converted), loadtest.Words(t, target, converted), "bytes that are no characters of the column")
		assert.NotContains(t, notes, "converted")
		assert.Contains(t, notes, "function a.mood")

		schema, err := snapshot.LoadSchema(t.Context(), store, codec, m)
		require.NoError(t, err)
		var export bytes.Buffer
		require.NoError(t, Script{Job: restore.Job{Schema: schema}}.WriteSnapshot(&export,
			func(snapshot.TableID) restore.TableRows { return noRows }))
		assert.Contains(t, export.String(), "enum(x'F09F918D20796573',")

		schema.Tables[1].Members = nil
		assert.Contains(t, strings.Join(schema.UncheckedMembers(), "\n"), "column r of table a.reaction", "as in a snapshot of 0.3.0")
	})
	t.Run("without it", func(t *testing.T) {
		loadtest.Do(t, source, "REVOKE CREATE TEMPORARY TABLES ON *.* FROM copier", "ALTER TABLE a.reaction DROP g")
		notes, _ := copyOf(t, 2)
		for _, text := range []string{"column r of table a.reaction", "column s of", "a.converted",
			"GRANT CREATE TEMPORARY TABLES ON *.* TO 'copier'@'%'"} {
			assert.Contains(t, notes, text)
		}
		assert.NotContains(t, notes, "column narrow")
		assert.Equal(t, []string{"? yes|a👍,c?", "what?|b"}, loadtest.Words(t, target, "SELECT CONCAT(r, '|', s) FROM a.reaction ORDER BY id"))
	})
}

func TestIncrementalRestoreDeletesByEnumNumberIfMembersPrintAlike(t *testing.T) {
	_, target := loadtest.Servers(t)
	mysqltest.AsRoot(t, target, "SET GLOBAL read_only = OFF", "CREATE DATABASE a", "SET sql_mode = ''",
		"CREATE TABLE a.t (r ENUM('?', '?'), id INT, PRIMARY KEY (r, id))",
		"INSERT INTO a.t VALUES (1, 1), (2, 1), (1, 2), (2, 2)", "CREATE TABLE a.k LIKE a.t", "INSERT INTO a.k VALUES (2, 1)")
	join := keyJoinOf(snapshot.Table{Database: "a", Name: "t", KeyName: "PRIMARY", Key: []int{0, 1},
		Columns: []snapshot.Column{{Name: "r", Kind: "enum", Type: "enum('?','?')", Charset: "utf8mb4"}, {Name: "id", Kind: "int"}}}, "a.k")
	mysqltest.AsRoot(t, target, "USE a", join.delete)
	assert.Equal(t, []string{"1/1", "1/2", "2/2"}, loadtest.Words(t, target, "SELECT CONCAT(r + 0, '/', id) FROM a.t ORDER BY 1"))
}
