package server_test

import (
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/test/apitest"
)

// sharing gives all readers the same copy of the journal, as a watcher does until the next command.
type sharing struct {
	*apitest.Backend
	state *journal.State
}

func (s sharing) State() *journal.State { return s.state }

func TestExplainDoesNotModifySharedState(t *testing.T) {
	b := apitest.New()
	b.AddShop("shop")
	b.See("shop", apitest.DeadMasterViews("shop")...)
	shared := sharing{b, b.State()}
	server := httptest.NewServer(apitest.NewHandler(shared, apitest.Options{Now: b.Now}))
	defer server.Close()
	e := into[api.Explanation](t, "GET", server.URL+"/v1/products/shop/explain", "")
	require.True(t, e.MayAct)
	require.NotNil(t, e.Plan)
	assert.Nil(t, shared.state.Products["shop"].Open)
}
