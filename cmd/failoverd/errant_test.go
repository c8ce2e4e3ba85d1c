package main

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/cli"
)

func TestErrantPrintsWhatItCanAndNamesTheRest(t *testing.T) {
	const row = "INSERT INTO t VALUES ('\x1b[31m\x1b]0;title\a€');\n"
	split := strings.Index(row, "€") + 1
	stored := map[string]string{"1": row[:split], "2": row[split:], "3": "altered"}
	part := func(key, text string) api.SavedPart {
		return api.SavedPart{Key: key, Bytes: len(text), SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte(text)))}
	}
	list := api.Errant{Savings: []api.Saving{
		{Plans: []uint64{4}, Server: "db2", Place: "s3://b/sealed", Encrypted: true},
		{Plans: []uint64{5}, Server: "db2", Place: "s3://b/damaged", SQL: []api.SavedPart{part("3", "as saved")}},
		{Plans: []uint64{6}, Server: "db1", Count: 2, Place: "db1:/var/lib/mysql-errant/x", OnHost: true},
		{Plans: []uint64{7}, Server: "db3", Count: 1, Place: "s3://b/plain",
			SQL: []api.SavedPart{part("1", stored["1"]), part("2", stored["2"])}},
	}}
	watcher := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var answer any = list
		if text, is := stored[r.FormValue("key")]; is {
			from, _ := strconv.Atoi(r.FormValue("offset"))
			answer = api.SavedBytes{Data: []byte(text[from:min(from+10, len(text))])}
		}
		assert.NoError(t, json.NewEncoder(w).Encode(answer))
	}))
	defer watcher.Close()

	code, out, errs := alone(t, "errant", "shop", "--endpoints", watcher.URL)
	assert.Equal(t, cli.ExitFailed, code)
	assert.Contains(t, out, "-- Plan 7 saved 1 transaction of db3 at ")
	assert.Contains(t, out, `INSERT INTO t VALUES ('\u001b[31m\u001b]0;title\u0007€');`)
	assert.Contains(t, out, "-- in db1:/var/lib/mysql-errant/x\n-- No store took them.")
	assert.NotContains(t, out, "altered")
	assert.Contains(t, errs, "--identity")
	assert.Contains(t, errs, "3 is damaged")
}
