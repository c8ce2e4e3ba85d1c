package server_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/test/apitest"
	"github.com/failoverd/failoverd/internal/topology"
)

// TestStatusFiltersAndPaginatesProducts: by name, by words, and a page after the other.
func TestStatusFiltersAndPaginatesProducts(t *testing.T) {
	b := apitest.New()
	for i := range 7 {
		b.AddShop(fmt.Sprintf("shop%d", i))
	}
	server := httptest.NewServer(apitest.NewHandler(b, apitest.Options{}))
	t.Cleanup(server.Close)
	client, err := api.NewClient([]string{server.URL}, nil)
	require.NoError(t, err)
	names := func(wanted api.Filter) (out []string, more bool) {
		status, err := client.StatusOf(t.Context(), false, wanted)
		require.NoError(t, err)
		assert.Equal(t, 7, status.Total)
		for _, p := range status.Products {
			out = append(out, p.Name)
		}
		return out, status.More
	}
	found, more := names(api.Filter{Limit: 3})
	assert.Equal(t, []string{"shop0", "shop1", "shop2"}, found)
	assert.True(t, more)
	found, more = names(api.Filter{Limit: 4, After: "shop2"})
	assert.Equal(t, []string{"shop3", "shop4", "shop5", "shop6"}, found)
	assert.False(t, more)
	found, _ = names(api.Filter{Products: []string{"shop5", "nosuch"}})
	assert.Equal(t, []string{"shop5"}, found)
	found, _ = names(api.Filter{Find: "SHOP6 10.0.0."})
	assert.Equal(t, []string{"shop6"}, found)
	found, _ = names(api.Filter{Attention: true})
	all, err := client.Status(t.Context(), false)
	require.NoError(t, err)
	for _, p := range all.Products {
		assert.Equal(t, p.Verdict.Action != "none", slices.Contains(found, p.Name), p.Name)
	}
	response, _ := request(t, "GET", server.URL+"/v1/status?limit=x", "")
	assert.Equal(t, http.StatusBadRequest, response.StatusCode)
}

func TestUnpublishableInventoryIsRefused(t *testing.T) {
	b := apitest.New()
	b.AddShop("shop")
	var asked []topology.Chain
	server := httptest.NewServer(apitest.NewHandler(b, apitest.Options{Publishable: func(chains []topology.Chain) error {
		asked = chains
		return errors.New("the published config would be too long")
	}}))
	t.Cleanup(server.Close)
	client, err := api.NewClient([]string{server.URL}, nil)
	require.NoError(t, err)
	_, err = client.Apply(t.Context(),
		api.InventoryRequest{Inventory: "products:\n  blog:\n    servers:\n      - {name: x1, host: 10.0.9.1, seat: master}\n" +
			"      - {name: x2, host: 10.0.9.2, seat: candidate}\n"})
	require.ErrorContains(t, err, "too long")
	assert.Len(t, asked, 2, "the present ones count")
	assert.Len(t, b.State().Products, 1)
}
