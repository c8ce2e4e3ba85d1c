package control

import (
	"context"
	"slices"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/control/requests"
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

// recipientsOf returns the public keys for which a product's backups and saved transactions are encrypted. Until a dump service has
// reported, these are ofInstallation.
func recipientsOf(p *journal.Product, ofInstallation []string) []string {
	if p.Encryption == nil {
		return ofInstallation
	}
	return p.Encryption.Recipients
}

// keyHolders knows who holds the identities of a product's backups.
type keyHolders struct {
	state          *journal.State
	product        *journal.Product
	ofInstallation []string // the public keys of the identity in the watchers' files
}

func (s *Service) keyHoldersOf(p *journal.Product) keyHolders {
	return keyHolders{s.watcher.State(), p, s.Hosts.Recipients}
}

// lacksCopy reports whether the backups are encrypted, and nobody has shown a copy of an identity that opens them.
func (k keyHolders) lacksCopy() bool {
	recipients := recipientsOf(k.product, k.ofInstallation)
	return len(recipients) > 0 && !k.state.KeepsIdentity(recipients)
}

// barsAutoMode reports whether mode auto waits for that copy. A product that has had failovers does not lose them over it.
func (k keyHolders) barsAutoMode() bool { return k.lacksCopy() && k.state.IsNew(k.product) }

// anyHolds reports whether a person or the watchers are known to hold the identity of one of these public keys.
func (k keyHolders) anyHolds(recipients []string) bool {
	inFiles := slices.ContainsFunc(recipients, func(r string) bool { return slices.Contains(k.ofInstallation, r) })
	return inFiles || k.state.KeepsIdentity(recipients) || k.state.HoldsIdentity(k.product.Chain.Product, recipients)
}

// keyless returns of which backups nobody is known to hold the key, by what the dump service has reported. That may be nil.
func (k keyHolders) keyless(reported *wire.Encryption) wire.Keyless {
	if reported == nil {
		return ""
	}
	hostOpens := slices.ContainsFunc(reported.Recipients, func(r string) bool { return !slices.Contains(reported.Lacks, r) })
	switch {
	case len(reported.Recipients) > 0 && !hostOpens && !k.anyHolds(reported.Recipients):
		return wire.KeylessAll
	case len(reported.Lacks) > 0 && !k.anyHolds(reported.Lacks):
		return wire.KeylessEarlier
	}
	return ""
}

// checkCopyShown refuses the first mode auto of a product whose backups would be lost with its hosts.
func (s *Service) checkCopyShown(p *journal.Product) error {
	if !s.keyHoldersOf(p).barsAutoMode() {
		return nil
	}
	return api.Errorf(api.Refused, "nobody has shown a copy of the identity of %s, and no backup can be read without it", p.Chain.Product).
		WithHelp("keep a copy off these hosts, and run \"failoverd mode %s auto --identity COPY\". "+
			"\"failoverd backup identity %[1]s\" beside the dump slave names the file to copy", p.Chain.Product)
}

// KeepIdentity records that a person has shown a copy of the identity of the product's backups. It refuses another identity.
func (s *Service) KeepIdentity(ctx context.Context, by requests.Caller, product string, shown journal.KeptIdentity) error {
	recipients := s.Hosts.Recipients
	p, err := s.Product(product)
	if err == nil {
		recipients = recipientsOf(p, recipients)
	} else if _, begun := s.watcher.State().FirstServer(product); !begun { // after init, the product still waits for its second server
		return err
	}
	fitting := slices.DeleteFunc(slices.Clone(recipients), func(r string) bool { return !slices.Contains(shown.Recipients, r) })
	switch {
	case len(recipients) == 0:
		return api.Errorf(api.Refused, "the watchers know of no key for the backups of %s", product).
			WithHelp("\"failoverd backup run --encrypt\" beside the dump slave makes one. The dump service reports it within a minute")
	case len(fitting) == 0:
		return api.Errorf(api.Refused, "this identity does not open the backups of %s", product).
			WithHelp("\"failoverd backup identity %s\" beside the dump slave names the file to copy", product)
	}
	return s.runner.Commit(ctx, by, journal.Command{KeptIdentity: &journal.KeptIdentity{Recipients: fitting}})
}
