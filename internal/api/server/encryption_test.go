package server_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/journal"
)

func TestBackupEncryptionRecipientsAreStoredInJournal(t *testing.T) {
	b, url := serve(t)
	client, err := api.NewClient([]string{url}, nil)
	require.NoError(t, err)
	for _, recipients := range [][]string{{"age1a", "age1b"}, nil} {
		report := reported()
		report.Encryption = &wire.Encryption{Recipients: recipients}
		_, err = client.ReportBackups(t.Context(), "shop", report)
		require.NoError(t, err)
		assert.Equal(t, &journal.Encryption{Recipients: recipients}, b.State().Clone().Products["shop"].Encryption)
	}
}
