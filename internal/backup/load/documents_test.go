package load

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/backup/changes"
	"github.com/failoverd/failoverd/internal/backup/dump"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
	"github.com/failoverd/failoverd/internal/snapshot/take"
	"github.com/failoverd/failoverd/internal/test/objecttest"
	"github.com/failoverd/failoverd/testenv/loadtest"
)

// typedValues are expressions over the table d.given whose types the text of a document hides.
var typedValues = []string{"stamp", "moment", "day", "clock", "year", "bits", "fixed", "varying_", "tiny", "blob_", "medium", "long_",
	"natural_", "price", "2.5", "CAST(7 AS DECIMAL)", "5000000000", "CAST('5000000000' AS JSON)", "1067488607958988.5e0", "x''",
	"'2026-01-02'", "'base64:type15:AA=='"}

func TestRestoreKeepsTypesOfJSONValues(t *testing.T) {
	source, target := loadtest.Servers(t)
	loadtest.Do(t, source, "CREATE DATABASE d", "CREATE TABLE d.docs (id INT PRIMARY KEY, m JSON, e JSON, pad TEXT)",
		"CREATE TABLE d.given (stamp TIMESTAMP(3), moment DATETIME, day DATE, clock TIME(2), year YEAR, bits BIT(12), fixed BINARY(3), "+
			"varying_ VARBINARY(9), tiny TINYBLOB, blob_ BLOB, medium MEDIUMBLOB, long_ LONGBLOB, natural_ INT UNSIGNED, price DECIMAL(8,2))",
		"INSERT INTO d.given VALUES ('2026-01-02 03:04:05.678', '2026-01-02 03:04:05', '2026-01-02', '-25:00:00.5', 2026, 5, x'00ff', "+
			"x'ff09', x'0a', x'5c00', x'fe', x'27', 5, 12345.67)",
		"INSERT INTO d.docs WITH RECURSIVE n AS (SELECT 1000 AS i UNION ALL SELECT i + 1 FROM n WHERE i < 1500) "+
			"SELECT i, NULL, 'null', REPEAT('x', 300) FROM n")
	insert := func(first int) {
		for i, value := range typedValues {
			loadtest.Do(t, source, fmt.Sprintf(`INSERT INTO d.docs SELECT %d, CAST(%[2]s AS JSON), JSON_OBJECT('a', JSON_ARRAY(JSON_ARRAY(), NULL, `+
				`JSON_OBJECT('k', TRUE, '5%%s"', %[2]s), %[2]s), 'b', JSON_OBJECT(), 'c', %[2]s, 'd', 5), '' FROM d.given`, first+i,
				map[bool]string{true: "JSON_EXTRACT(JSON_ARRAY(" + value + "), '$[0]')", false: value}[value[0] == '\'']))
		}
	}
	codec, err := snapshot.NewCodec()
	require.NoError(t, err)
	store, cfg := objecttest.NewMemory(), mysql.Config{Addr: source.Addr(), Account: loadtest.Loader}
	insert(0)
	full, _ := loadtest.TakeSnapshot(t, source, store, codec)
	insert(100)
	loadtest.Do(t, source, "UPDATE d.docs SET pad = 'changed' WHERE id < 100 AND id % 2 = 0")
	m, err := take.Logical(t.Context(), take.Request{Source: dump.New(cfg), Store: store, Codec: codec, Product: "shop", Epoch: 1,
		Server: source.Name, Workers: 2, Parent: &full, Changes: changes.NewReader(cfg)})
	require.NoError(t, err)
	require.Equal(t, "delta", m.Tables[0].Method, m.Tables[0].Why)
	read, _ := loadtest.TakeSnapshot(t, source, objecttest.NewMemory(), codec)
	assert.Equal(t, read.Tables[0].Sum, m.Tables[0].Sum, "the binary log and a query give the same rows")

	_, err = restore.LoadSnapshot(t.Context(), restore.LoadRequest{Store: store, Codec: codec, Manifest: m,
		Target: newTarget(t, target, Options{}), Workers: 1})
	require.NoError(t, err)
	const types = `SELECT CONCAT_WS(' ', id, m, e, JSON_TYPE(m), JSON_TYPE(e->'$.a[2]."5%s\\""'), JSON_TYPE(e->'$.a[3]'), ` +
		`JSON_TYPE(e->'$.c'), JSON_TYPE(e->'$.d')) FROM d.docs WHERE id < 1000 ORDER BY id`
	assert.Equal(t, loadtest.Words(t, source, types), loadtest.Words(t, target, types))
}

func TestLoadIgnoresWarningsFromEvaluatingTableExpressions(t *testing.T) {
	source, target := loadtest.Servers(t)
	loadtest.Do(t, source, "CREATE DATABASE d",
		"CREATE TABLE d.t (id INT PRIMARY KEY, house VARCHAR(9), nr INT AS (CAST(house AS UNSIGNED)), "+
			"small TINYINT AS (id * 100) STORED, part INT AS (1 / (id - 1)) STORED)",
		"CREATE TABLE d.keyed (house VARCHAR(9), KEY ((house + 0)))",
		"INSERT IGNORE INTO d.t (id, house) VALUES (1, '12'), (2, '12b')", "INSERT IGNORE INTO d.keyed VALUES ('12b')")
	codec, err := snapshot.NewCodec()
	require.NoError(t, err)
	store := objecttest.NewMemory()
	m, _ := loadtest.TakeSnapshot(t, source, store, codec)
	_, err = restore.LoadSnapshot(t.Context(), restore.LoadRequest{Store: store, Codec: codec, Manifest: m,
		Target: newTarget(t, target, Options{}), Workers: 1})
	require.NoError(t, err)
	assert.Equal(t, []string{"1 12 100", "2 12 127 1"}, loadtest.Words(t, target, "SELECT CONCAT_WS(' ', id, nr, small, part) FROM d.t"))
	assert.Equal(t, []string{"12b"}, loadtest.Words(t, target, "SELECT house FROM d.keyed"))
}
