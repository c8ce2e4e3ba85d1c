package control_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/test/apitest"
)

func TestDoctorNamesRootsLoginInPlaceOfMissingDropIns(t *testing.T) {
	withStops(t, func(t *testing.T, s *stopping) {
		s.Findings = []api.Finding{{Server: "db1", Check: "stops-closed"}, {Server: "db2", Check: "stops-closed"},
			{Server: "db2", Check: "rewinds"}}
		doctor := func(denied bool) (said []string) {
			_, err := s.service.PollGuard(t.Context(), requests.Caller{Actor: "db2", Guard: true},
				api.GuardRequest{UUID: apitest.Facts()["db2"].UUID, RootDenied: denied})
			require.NoError(t, err)
			found, err := s.service.Doctor(t.Context(), "shop")
			require.NoError(t, err)
			for _, f := range found {
				said = append(said, f.Server+" "+f.Check)
			}
			return said
		}
		assert.Equal(t, []string{"db1 stops-closed", "db2 root-login"}, doctor(true))
		assert.Equal(t, []string{"db1 stops-closed", "db2 stops-closed", "db2 rewinds"}, doctor(false))
	})
}
