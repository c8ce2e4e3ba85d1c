package report

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestFilterHidesWhatHasTheShapeOfASecretOrARow(t *testing.T) {
	for text, kept := range map[string]string{
		"-----BEGIN EC PRIVATE KEY-----\nPLANTED":                      "PRIVATE KEY",
		"identity AGE-SECRET-KEY-1PLANTED is wrong":                    "is wrong",
		"failoverd enroll fd1/web/shop/PLANTED --zone a":               "--zone a",
		"Authorization: Bearer PLANTED":                                "Authorization",
		"smtp://ops:PLANTED@mail.example.com:587":                      "mail.example.com:587",
		"GET /x?X-Amz-Signature=PLANTED&partNumber=2":                  "partNumber=2",
		`routing_key="PLANTED too" level=info`:                         "level=info",
		"CHANGE REPLICATION SOURCE TO SOURCE_PASSWORD = 'PLANTED'":     "CHANGE REPLICATION SOURCE",
		"hook dns: exit status 3: PLANTED\nPLANTED":                    "exit status 3",
		"the row with id = PLANTED did not match":                      "the row with",
		"Duplicate entry 'PLANTED' for key 'customers.email'":          "customers.email",
		"error at INSERT INTO cards VALUES ('PLANTED')":                "INSERT INTO cards",
		"ALTER USER app IDENTIFIED WITH sha256_password AS 0xPLANTED ": "ALTER USER app",
	} {
		got := new(filter).text(text)
		assert.NotContains(t, got, "PLANTED")
		assert.Contains(t, got, kept)
	}
}

func TestFilterLeavesFailoverdsOwnWordsAlone(t *testing.T) {
	for _, text := range []string{"plan 5: master db1 failed, and db2 took over", "could not update the store s3://bucket/prod?region=eu",
		"the token was revoked", "3e11fa47-71ca-11e1-9e33-c80aa9429562:1-7"} {
		assert.Equal(t, text, new(filter).text(text))
	}
}

func TestFilterHidesALearnedSecretInEachEncoding(t *testing.T) {
	var f filter
	f.learn("short", 8)
	f.learn(` "a/b\c d+e"`+"\n", 8)
	f.learn(`a/b\c d+e and more`, 8)
	assert.Equal(t, "short (hidden) (hidden) (hidden) (hidden)", f.text(`short a/b\c d+e a/b\\c d+e a%2Fb%5Cc+d%2Be a/b\c d+e and more`))
}

func TestFilteredJSONStaysValidAndKeepsWhatFollowsASecret(t *testing.T) {
	var f filter
	const entry = `{"@level":"warn","error":"exit status 1: \"PLANTED\"","list":["fd1/PLANTED",2],"server":"db2"}`
	assert.Equal(t, `Jan 04 w1: {"@level":"warn","error":"exit status 1: (hidden)","list":["fd1/(hidden)",2],"server":"db2"}`+"\n"+
		`{"@level":"cut off fd1/(hidden)`+"\n", f.lines("Jan 04 w1: "+entry+"\n"+`{"@level":"cut off fd1/PLANTED`))

	indented, err := json.MarshalIndent(map[string]string{"a \"key\"": "the row with PLANTED\n\\", "b": "kept"}, "", "  ")
	require.NoError(t, err)
	assert.JSONEq(t, `{"a \"key\"": "the row with (hidden)", "b": "kept"}`, f.json(string(indented)))
}
