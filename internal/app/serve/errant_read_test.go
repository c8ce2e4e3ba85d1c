package serve

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/mysql/errant"
	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/object/s3"
	"github.com/failoverd/failoverd/internal/object/storeurl"
	"github.com/failoverd/failoverd/internal/promote"
)

func TestSavingsComeFromEveryStoreAndFromTheHistory(t *testing.T) {
	var stores configStores
	for _, name := range []string{"store", "vendor"} {
		store, err := storeurl.Open(t.Context(), "file://"+t.TempDir(), s3.Options{})
		require.NoError(t, err)
		stores = append(stores, configStore{name: name, url: "s3://" + name + "/prod?region=auto", store: store})
	}
	now := time.Now()
	ago := func(hours time.Duration) time.Time { return now.Add(-hours * time.Hour) }
	save := func(store int, prefix string, at time.Time) {
		body, err := json.Marshal(errant.Manifest{SavedAt: at})
		require.NoError(t, err)
		_, err = stores[store].store.Put(t.Context(), prefix+"/manifest.json", body, object.IfAbsent)
		require.NoError(t, err)
	}
	save(0, "errant/shop/db1/aa", ago(30))
	save(1, "errant/shop/db2/bb", ago(5))
	save(0, "errant/shop/db3/cc", ago(4))
	save(0, "errant/shop/db4/dd", now)
	save(0, "errant/shop2/db1/ee", now)
	typed := func(where string) []promote.Note {
		return []promote.Note{{Saved: &promote.SavedTransactions{Server: "db1", Count: 2, Where: where}}}
	}
	history := []journal.Entry{
		{Plan: 1, At: ago(30), Phases: typed("errant/shop/db1/aa")},
		{Plan: 2, At: ago(5), Phases: []promote.Note{{Text: "3 errant transactions are in errant/shop/db2/bb in the store vendor"}}},
		{Plan: 3, At: ago(4), Why: "nobody acknowledged them; they are in errant/shop/db3/cc",
			Phases: []promote.Note{{Text: "db3 cuts 9 transactions off its binary log before it starts"}}},
		{Plan: 4, At: ago(3), Phases: typed("db1:/var/lib/mysql-errant/errant/shop/db1/ff")},
		{Plan: 5, At: ago(2), Phases: typed("errant/shop/db1/deleted")},
		{Plan: 6, At: ago(1), Phases: []promote.Note{{Text: "nothing to save"}}},
	}

	day := stores.Savings(t.Context(), "shop", history, api.ErrantFilter{Since: ago(24)})
	require.Len(t, day.Savings, 5)
	assert.Equal(t, 1, day.Others)
	for i, want := range []api.Saving{
		{Plans: []uint64{2}, Server: "db2", Place: "s3://vendor/prod/errant/shop/db2/bb", Store: "vendor"},
		{Plans: []uint64{3}, Server: "db3", Place: "s3://store/prod/errant/shop/db3/cc", Store: "store"},
		{Plans: []uint64{4}, Server: "db1", Place: "db1:/var/lib/mysql-errant/errant/shop/db1/ff", Count: 2, OnHost: true},
		{Plans: []uint64{5}, Server: "db1", Place: "errant/shop/db1/deleted", Count: 2, Error: "no store that answers has them"},
		{Server: "db4", Place: "s3://store/prod/errant/shop/db4/dd", Store: "store"},
	} {
		want.At = day.Savings[i].At
		assert.Equal(t, want, day.Savings[i])
	}
	plan := stores.Savings(t.Context(), "shop", history, api.ErrantFilter{Since: ago(24), Plan: 1})
	require.Len(t, plan.Savings, 1)
	assert.Equal(t, "s3://store/prod/errant/shop/db1/aa", plan.Savings[0].Place)

	_, err := stores.SavedBytes(t.Context(), "shop", "store", "errant/shop/db1/aa/manifest.json", 0)
	assert.NoError(t, err)
	for _, key := range []string{"errant/shop2/db1/ee/manifest.json", "errant/shop/../shop2/db1/ee/manifest.json", "config.json"} {
		_, err := stores.SavedBytes(t.Context(), "shop", "store", key, 0)
		assert.ErrorContains(t, err, "is not of the saved transactions of shop")
	}
}
