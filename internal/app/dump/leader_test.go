package dump

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/backup"
)

func TestBackupsStopOnlyOnLeaderRefusalOrRevokedCertificate(t *testing.T) {
	for answer, stops := range map[error]bool{
		&api.Error{Code: api.Refused}:                  true,
		&api.Error{Code: api.BadRequest}:               true,
		&api.Error{Code: api.Forbidden, Revoked: true}: true,
		&api.Error{Code: api.Forbidden}:                false,
		&api.Error{Code: api.NotFound}:                 false,
		api.ErrNoQuorum:                                false,
	} {
		assert.Equal(t, stops, errors.Is(wrapRefusal(answer), backup.ErrRefused), "%#v", answer)
	}
}
