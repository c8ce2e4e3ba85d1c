package hosts

import (
	"context"
	"slices"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/pki/agekey"
)

const (
	// maxIdentities limits the keys of one product, because the journal never drops one.
	maxIdentities = 100
	// identitiesProtocol is the api.Protocol of a watcher that stores identities.
	identitiesProtocol = 3
)

// ShareIdentities stores private keys of a product's backups in the journal, so that no single host's loss loses them. It returns all
// that are stored, except to a dump service whose certificate does not name the product: that may be the service of any other.
func (s *Service) ShareIdentities(ctx context.Context, by requests.Caller, product string, given wire.Identities) (wire.Identities, error) {
	reply := wire.Identities{Keys: []string{}}
	if _, err := s.runner.Product(product); err != nil && len(s.watcher.State().Identities[product]) == 0 {
		return reply, err
	}
	if err := s.storeIdentities(ctx, by, product, given); err != nil {
		return reply, err
	}
	if by.Identity.Role == pki.RoleDump && !slices.Contains(by.Identity.Products, product) {
		return reply, nil
	}
	for _, identity := range s.watcher.State().Identities[product] {
		reply.Keys = append(reply.Keys, identity.Key)
	}
	return reply, nil
}

func (s *Service) storeIdentities(ctx context.Context, by requests.Caller, product string, given wire.Identities) error {
	var keys agekey.Identities
	if len(given.Keys) > maxIdentities {
		return api.BadRequestf("keys: there are more than %d", maxIdentities)
	}
	for i, text := range given.Keys {
		parsed, err := agekey.Parse(text)
		if err != nil {
			return api.BadRequestf("keys[%d]: %v", i, err)
		}
		keys = keys.With(parsed)
	}
	state := s.watcher.State()
	add := journal.AddIdentities{Product: product}
	for _, key := range keys {
		if !state.HoldsIdentity(product, []string{key.Recipient}) {
			add.Identities = append(add.Identities, journal.Identity{Recipient: key.Recipient, Key: key.Secret()})
		}
	}
	switch {
	case len(add.Identities) == 0:
		return nil
	case len(state.Identities[product])+len(add.Identities) > maxIdentities:
		return api.Errorf(api.Refused, "the watchers keep at most %d identities of %s", maxIdentities, product).
			WithHelp("keep a copy, and show it: \"failoverd backup identity %s COPY\"", product)
	case s.protocol != nil && s.protocol() < identitiesProtocol:
		return api.Errorf(api.Refused, "a watcher is down or of an earlier release, and would not keep the identity").
			WithHelp("start or upgrade it: \"failoverd watchers\" lists them")
	}
	return s.runner.Commit(ctx, by, journal.Command{Identities: &add})
}
