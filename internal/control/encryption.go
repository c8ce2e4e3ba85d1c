package control

import (
	"context"
	"slices"

	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/journal"
)

// recordEncryption stores the public keys that a product's backups are encrypted for in the journal, so that every leader knows them.
func (s *Service) recordEncryption(ctx context.Context, p *journal.Product, report wire.Report) {
	if now, changed := mergeEncryption(p.Encryption, report); changed {
		// After an error the next report tries again. The dump service needs its instructions in any case.
		_, _ = s.watcher.Propose(ctx, journal.Command{At: s.clock.Now(), Actor: "failoverd",
			Encryption: &journal.SetEncryption{Product: p.Chain.Product, Encryption: now}})
	}
}

// mergeEncryption returns the backup encryption setting to store after a dump service's report, and whether it differs from the stored one
// (was). A report that does not mention encryption never removes the stored public keys.
func mergeEncryption(was *journal.Encryption, report wire.Report) (now journal.Encryption, changed bool) {
	switch {
	case report.Encryption != nil:
		now.Recipients = report.Encryption.Recipients
	case report.Newest == nil, was != nil && len(was.Recipients) > 0:
		return now, false
	default:
		now.Unknown = true
	}
	return now, was == nil || was.Unknown != now.Unknown || !slices.Equal(was.Recipients, now.Recipients)
}
