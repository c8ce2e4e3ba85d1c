package load

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/snapshot"
)

func TestJSONDecimalsAreDistinguishedFromDoubles(t *testing.T) {
	for text, want := range map[string]bool{
		"1": false, "-9223372036854775808": false, "18446744073709551615": false, "18446744073709551616": true, "-9223372036854775809": true,
		"1.0": false, "-0.0": false, "0.1": false, "2.5": false, "2.50": true, "100.00": true, "0.000": true, "1e308": false, "1e-320": false,
		"123456789.12345679": false, "123456789.123456789": true, "0.3333": false, "0.33333333333333333333": true,
		"1000000000000000.0": true, "0.00000000000000001": true, "99999999999999999999999.5": true,
		"true": false, "null": false, `"2.50"`: false,
	} {
		assert.Equal(t, want, isDecimal([]byte(text)), text)
	}
}

func TestJSONDecimalsAreFoundWithTheirPaths(t *testing.T) {
	doc := `{"a": [1, {"b \" , 2.50": [[], {}, 7.10]}, 3.00], "2.50": "4.00", "": 12345678901.0, "x": true, "y": 20000000000000000000000}`
	var got []typedValue
	for _, o := range findTypedValues([]byte(doc), guessTypes([]byte(doc)), false) {
		got = append(got, typedValue{path: o.path + " = " + string(o.token), cast: o.cast})
	}
	assert.Equal(t, []typedValue{
		{path: `$."a"[1]."b \" , 2.50"[2] = 7.10`, cast: "CAST(%s AS DECIMAL(11,2))"},
		{path: `$."a"[2] = 3.00`, cast: "CAST(%s AS DECIMAL(11,2))"},
		{path: `$."y" = 20000000000000000000000`, cast: "CAST(%s AS DECIMAL(27,0))"},
	}, got)
	assert.Equal(t, "$", findTypedValues([]byte("2.50"), guessTypes([]byte("2.50")), false)[0].path)
	assert.True(t, hasToken([]byte(doc), isDecimal))
	assert.False(t, hasToken([]byte(`{"a": "2.50", "b\"": 1}`), isDecimal))
	assert.Equal(t, castPlan{numbers: 1, sets: map[int]string{3: `, '$."it''s \\" \\\\"', CAST(@odd0 AS DECIMAL(11,2))`}},
		castPlanOf([]typedValue{{column: 3, path: `$."it's \" \\"`, cast: "CAST(%s AS DECIMAL(11,2))"}}))
}

func TestJSONDoublesThatMySQLMayMisreadAreDetected(t *testing.T) {
	for text, want := range map[string]bool{
		"123456789.12345679": true, "123456789.123": false, "9007199254740992.0": true, "900719925474099.2": false, "900719925474099.3": true,
		"1e22": false, "1e23": true, "1.5e23": false, "5e-324": true, "-0.0": false, "-0.30000000000000004": true, "2.5": false,
		"12345678912345679": false, "true": false, `"123456789.12345679"`: false,
	} {
		assert.Equal(t, want, mayMisreadDouble([]byte(text)), text)
	}
}

func TestLoadCastsAllJSONDoublesOfRowIfServerMisreadsOne(t *testing.T) {
	columns := []snapshot.Column{{Name: "id"}, {Name: "j", Kind: "json"}}
	odds := func(doc string, misreads bool) []typedValue {
		all, err := typedValuesInRow(columns, [][]byte{[]byte("1"), []byte(doc)}, misreads)
		assert.NoError(t, err)
		return all
	}
	const long = `{"a": [1, 0.5, 123456789.12345679], "b": 2.50}`
	assert.Len(t, odds(long, false), 1, "the DECIMAL")
	assert.Empty(t, odds(`[0.5, 1e3, 7]`, true), "each of them is read as it is")
	assert.Equal(t, castPlan{numbers: 3,
		sets: map[int]string{1: `, '$."a"[1]', CAST(@odd0 AS DOUBLE), '$."a"[2]', CAST(@odd1 AS DOUBLE), '$."b"', CAST(@odd2 AS DECIMAL(11,2))`}},
		castPlanOf(odds(long, true)))
	assert.Equal(t, castPlanOf(odds(`[0.5, 0.30000000000000004]`, true)),
		castPlanOf(odds(`[0.30000000000000004, 2.5]`, true)), "rows of one shape go in together")
}
