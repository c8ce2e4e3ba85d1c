package ledger_test

import (
	"fmt"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/testenv/ledger"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

func TestStrayUpdateThatIsReplayedLateStaysVisibleUnderTransfers(t *testing.T) {
	server, db := mysqltest.LedgerServer(t)
	ctx, bank := t.Context(), &ledger.Bank{Table: "shop.accounts", LedgerTable: "shop.ledger", Writer: &ledger.Writer{}}
	require.NoError(t, bank.Create(ctx, server))
	judge := func() []string {
		findings, err := bank.Judge(ctx, server, bank.Writer.Writes())
		assert.NoError(t, err)
		return findings
	}
	var stray string
	require.NoError(t, bank.Stray(func(statement string) error { stray = statement; return nil }))
	for cold := bank.Cooling(); !cold(); {
		require.NoError(t, bank.Transfer(ctx, db, ledger.Write{Client: "teller"}))
	}
	var tellers sync.WaitGroup
	for i := range 4 {
		tellers.Go(func() {
			for range 10 {
				assert.NoError(t, bank.Transfer(ctx, db, ledger.Write{Client: fmt.Sprint("teller", i)}))
				assert.Empty(t, judge())
			}
		})
	}
	tellers.Wait()

	require.NoError(t, server.Exec(ctx, stray))
	require.NoError(t, bank.Transfer(ctx, db, ledger.Write{Client: "teller"}))
	findings := judge()
	require.Len(t, findings, 1)
	assert.Contains(t, findings[0], `has 3 accounts without their last write; first 1, with "stray-1" in place of "teller-`)
}
