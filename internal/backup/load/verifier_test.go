package load

import (
	"crypto/x509"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/backup/dump"
	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/testenv/loadtest"
)

// distrust admits no server.
type distrust struct{}

func (distrust) Verify(string, []*x509.Certificate) bool { return false }
func (distrust) Requires(string) bool                    { return true }
func (distrust) Refused(string) bool                     { return false }

func TestBackupAndRestoreSendNoPasswordToARefusedServer(t *testing.T) {
	_, target := loadtest.Servers(t)
	cfg := mysql.Config{Addr: target.Addr(), Account: loadtest.Loader.WithVerifier(distrust{})}
	for _, cfg := range []mysql.Config{cfg, temporaryLogin(cfg)} {
		into, err := New(cfg, Options{})
		require.NoError(t, err)
		_, err = loadtest.Many(t).Restore(t, into)
		assert.ErrorContains(t, err, conn.ErrUnverified.Error())
	}
	_, err := dump.New(cfg).Lock(t.Context())
	assert.ErrorContains(t, err, conn.ErrUnverified.Error())
}
