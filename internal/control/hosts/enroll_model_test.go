package hosts_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control"
	"github.com/failoverd/failoverd/internal/control/hosts"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology"
)

func TestEnrollingServerIsToldTheMastersSettings(t *testing.T) {
	e := newEnrolling(t)
	var down []string
	e.service = control.New(e.Backend, control.Config{Clock: requests.WallClock(e.Now), Cluster: e.Backend, Doctor: e.Backend,
		Hosts: hosts.Config{Installation: e.issuer, Profile: func(_ context.Context, product string, s topology.Server,
			withSQL bool) (api.Profile, error) {
			if slices.Contains(down, s.Name) {
				return api.Profile{}, errors.New("connection refused")
			}
			return api.Profile{Variables: map[string]string{"read": fmt.Sprint(product, " ", s.Name, " ", withSQL)}}, nil
		}}})
	ask := e.request("db5", "shop", journal.DatabaseHost)
	ask.DryRun = true
	assert.Equal(t, "shop db1 false", e.mustEnroll(ask).Model.Profile.Variables["read"])
	ask.DryRun = false
	assert.Equal(t, "shop db1 true", e.mustEnroll(ask).Model.Profile.Variables["read"])
	down = []string{"db1"}
	assert.Equal(t, "db2", e.mustEnroll(ask).Model.Server)
	down = []string{"db1", "db2"}
	assert.Regexp(t, `^db1 \(.*\): connection refused; db2`, e.mustEnroll(ask).Model.Why)
	assert.Nil(t, e.mustEnroll(e.request("web1", "shop", journal.WebHost)).Model)

	first := e.mustEnroll(e.request("wiki1", "wiki", journal.DatabaseHost))
	assert.Nil(t, first.Model)
	second := e.request("wiki2", "wiki", journal.DatabaseHost)
	assert.Equal(t, &api.Model{Later: true, Why: "wiki1, the master of wiki, has not finished its enrollment"}, e.mustEnroll(second).Model)
	_, err := e.server(first, true)
	require.NoError(t, err)
	assert.Equal(t, "wiki wiki1 true", e.mustEnroll(second).Model.Profile.Variables["read"])
}
