package server_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
)

func TestPauseAndModeWithStaleEpochChangeNothing(t *testing.T) {
	b, url := serve(t)
	for path, body := range map[string]string{"pause": `{"reason":"x","epoch":7}`, "mode": `{"mode":"observe","epoch":7}`} {
		assert.Contains(t, refusal(t, "POST", url+"/v1/products/shop/"+path, body, http.StatusConflict).Message, "epoch 1 by now, not 7")
	}
	chain := b.State().Products["shop"].Chain
	assert.Nil(t, chain.Pause)
	assert.Equal(t, "auto", string(chain.Mode))
	request(t, "POST", url+"/v1/products/shop/pause", `{"reason":"x","epoch":1}`)
	assert.NotNil(t, b.State().Products["shop"].Chain.Pause)
}

func TestSecondConcurrentInventoryChangeIsRefusedAsStale(t *testing.T) {
	b, url := serve(t)
	client, err := api.NewClient([]string{url}, nil)
	require.NoError(t, err)
	seen, err := client.Inventory(t.Context())
	require.NoError(t, err)
	change := func(host string) error {
		_, err := client.Apply(t.Context(), api.InventoryRequest{Inventory: strings.Replace(seen.Inventory, "host: 10.0.0.3", "host: "+host, 1),
			Was: seen.Inventory})
		return err
	}
	require.NoError(t, change("10.0.9.3"))
	require.ErrorIs(t, change("10.0.8.3"), journal.ErrStale)
	db3, _ := b.State().Products["shop"].Chain.Server("db3")
	assert.Equal(t, "10.0.9.3", db3.Host)
}
