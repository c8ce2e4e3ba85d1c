package panel

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/backup/wire"
)

func TestRequestWithoutAPlanSaysThatItWorked(t *testing.T) {
	w := newWorld(t, "blog", "shop")
	for _, c := range []struct{ form, says string }{{"pause", "The product was paused."}, {"resume", "The pause was ended."},
		{"observe", "The mode was set to observe."}} {
		form := "/products/shop/" + c.form
		_, body, to := w.post(form, filled(w.page(form), "reason", "work", "name", "shop"))
		require.NotEmpty(t, to, body)
		assert.Contains(t, words(w.page(to)), c.says)
		for _, other := range []string{"/products/shop", "/products/shop?done=" + c.form, strings.Replace(to, "shop", "blog", 1)} {
			assert.NotContains(t, words(w.page(other)), c.says, other)
		}
	}
}

func TestReceiptOfASnapshotTellsItsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "shop")
		report := wire.Report{Instance: "one", Server: "db4", EveryMs: 900_000}
		_, err := w.client.ReportBackups(t.Context(), "shop", report)
		require.NoError(t, err)
		const form = "/products/shop/snapshot"
		for why, says := range map[string]string{"": "It is complete.", "the store is full": "It has failed: the store is full."} {
			_, body, to := w.post(form, filled(w.page(form)))
			require.NotEmpty(t, to, body)
			assert.Contains(t, words(w.page(to)), "A snapshot was requested. Sent at")
			heard := w.open(to, "")
			status, err := w.client.Status(t.Context(), false)
			require.NoError(t, err)
			report.Done, report.DoneWhy = status.Products[0].Backups.Ordered, why
			_, err = w.client.ReportBackups(t.Context(), "shop", report)
			require.NoError(t, err)
			until(t, heard, "A snapshot was requested. "+says)
		}
	})
}
