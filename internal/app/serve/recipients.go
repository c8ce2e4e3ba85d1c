package serve

import (
	"context"
	"errors"
	"fmt"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// recipients returns the public encryption keys (age recipients) of a product's backups, or none if the backups are unencrypted or do not
// exist. It reads them from noted, the journal's record, or else from the backups in these stores. It fails if neither has the answer.
func (all configStores) recipients(ctx context.Context, product string, noted *journal.Encryption) ([]string, error) {
	if noted != nil && !noted.Unknown {
		return noted.Recipients, nil
	}
	var doubts []error
	plain := false
	for _, s := range all {
		switch found := snapshot.FindPolicy(ctx, s.store, product); {
		case found.Policy != nil && len(found.Policy.Recipients) > 0:
			return found.Policy.Recipients, nil
		case found.Err != nil:
			doubts = append(doubts, fmt.Errorf("store %s does not say whether the backups are encrypted: %w", s.name, found.Err))
		case found.Encrypted && (found.Policy == nil || !found.Policy.Plain):
			doubts = append(doubts, fmt.Errorf("the backups in store %s are encrypted for unknown recipients", s.name))
		case found.Policy != nil || found.Newest != "":
			plain = true
		}
	}
	if len(doubts) == 0 && noted != nil && !plain {
		doubts = append(doubts, errors.New("the backups are in no store of the watchers, and may be encrypted"))
	}
	if len(doubts) > 0 {
		return nil, fmt.Errorf("errant transactions are encrypted like the backups, and %w. The dump service tells the watchers "+
			"the recipients: upgrade it, or start it with \"systemctl start failoverd-dump\"", doubts[0])
	}
	return nil, nil
}
