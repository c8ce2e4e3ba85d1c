package serve

import (
	"context"
	"errors"
	"fmt"

	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/pki/agekey"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// recipients returns the public encryption keys (age recipients) of a product's backups, or none if the backups are unencrypted. It reads
// them from noted, the journal's record, or else from the backups in these stores. It fails if neither has the answer. If there are no
// backups yet, they are those of the installation's identity in cfg.
func (all configStores) recipients(ctx context.Context, product string, noted *journal.Encryption, cfg config.Config) ([]string, error) {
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
	if plain {
		return nil, nil
	}
	_, recipients, err := readIdentity(cfg)
	return recipients, err
}

// readIdentity returns the installation's identity for backups, and its public keys. Both are empty if it has none.
func readIdentity(cfg config.Config) (identity string, recipients []string, err error) {
	keys, err := agekey.ReadFile(cfg.Enroll.Identity)
	if err != nil {
		return "", nil, fmt.Errorf("enroll.identity: %w", err)
	}
	return keys.File(), keys.Recipients(), nil
}
