package snapshot

import (
	"fmt"
	"slices"

	"github.com/failoverd/failoverd/internal/pki/agekey"
)

// resolveEncryption sets the policy's recipients, or halts backups that would be unencrypted by mistake. was is the stored policy.
func (k *policyResolver) resolveEncryption(was Policy) {
	p := &k.Policy
	for _, s := range k.Stores { // releases up to 0.8.0 did not record a retired key
		was.Retired = joinKeys(was.Retired, withoutKeys(k.found[s.URL].Used, was.Recipients))
	}
	p.Retired = was.Retired
	switch {
	case k.NewKey != "":
		k.replaceRecipients(was, []string{k.NewKey})
	case len(k.Recipients) > 0:
		k.takeNamedRecipients(was)
	case k.mayWeaken(PartEncryption), was.Plain && !k.Encrypt: // an identity only opens the older backups then
	default:
		k.continueRecipients(was)
	}
	switch {
	case k.Halt != nil:
	case len(p.Recipients) > 0 && k.Plain:
		k.warnWeaker(PartEncryption, "encryption.plain is set, and the backups are encrypted")
	case len(p.Recipients) > 0:
	case was.Plain || k.mayWeaken(PartEncryption):
		p.Plain = true
	default:
		k.Halt = k.refuseUnencrypted()
		p.Plain = k.Plain && k.Halt == nil
	}
}

// replaceRecipients makes these the recipients, and retires the former ones.
func (k *policyResolver) replaceRecipients(was Policy, recipients []string) {
	former := joinKeys(was.Retired, was.Recipients)
	if k.NewKey != "" {
		former = joinKeys(joinKeys(former, k.Recipients), k.Held)
	}
	k.Policy.Recipients = recipients
	k.Policy.Retired = withoutKeys(former, recipients)
}

// takeNamedRecipients applies encryption.recipients, without the retired keys. If no other is named, the configuration is older than the
// change of key. Whoever can write to a store could claim that too, so the stored key then counts only if this host has its identity.
func (k *policyResolver) takeNamedRecipients(was Policy) {
	named := withoutKeys(k.Recipients, was.Retired)
	if k.mayWeaken(PartEncryption) || len(named) == len(k.Recipients) {
		k.replaceRecipients(was, k.Recipients)
		return
	}
	text := fmt.Sprintf("encryption.recipients names the retired key %s. Remove it from dump.yaml, or use it again with %s",
		agekey.Short(withoutKeys(k.Recipients, named)...), weakenCommand(PartEncryption))
	k.Warnings = append(k.Warnings, text)
	if len(named) > 0 {
		k.replaceRecipients(was, named)
		return
	}
	k.Policy.Recipients = withoutKeys(was.Recipients, was.KeysLacking(k.Held))
	if len(k.Policy.Recipients) == 0 {
		k.Policy.Recipients = was.Recipients
		k.Halt = fmt.Errorf("no backup is written: %s", text)
	}
}

// continueRecipients keeps the stored recipients, and adds a new configured identity. Without either it takes the host's newest key.
func (k *policyResolver) continueRecipients(was Policy) {
	p := &k.Policy
	p.Recipients = was.RecipientsWith(k.OfIdentity)
	held := withoutKeys(k.Held, was.Retired)
	choseClear := k.Plain && !k.Encrypt
	if len(p.Recipients) == 0 && len(held) > 0 && !choseClear {
		p.Recipients = held[len(held)-1:]
	}
	if len(k.OfIdentity) > 0 && len(p.Recipients) > 1 {
		k.Warnings = append(k.Warnings, fmt.Sprintf("backups are encrypted for each of %s: an identity (here %s) removes no stored key. "+
			"To drop an old key, name only those to keep as encryption.recipients in dump.yaml, and restart the service",
			agekey.Short(p.Recipients...), agekey.Short(k.OfIdentity...)))
	}
}

// RecipientsWith returns the recipients at a host whose identity file has these public keys. A file that opens the backups adds none: its
// other keys are those of earlier backups, which releases up to 0.8.0 did not record as retired.
func (p Policy) RecipientsWith(ofIdentity []string) []string {
	if slices.ContainsFunc(ofIdentity, func(key string) bool { return slices.Contains(p.Recipients, key) }) {
		return slices.Clone(p.Recipients)
	}
	return joinKeys(p.Recipients, withoutKeys(ofIdentity, p.Retired))
}

// KeysLacking returns the public keys of the present and the earlier backups that are not among held.
func (p Policy) KeysLacking(held []string) []string {
	return withoutKeys(joinKeys(p.Recipients, p.Retired), held)
}

// mergeKeys adds what an older copy of the policy knows of the keys. The newer one may have been written while that store was away.
func (p *Policy) mergeKeys(older Policy) {
	if older.Weakened.Equal(p.Weakened) {
		p.Retired = joinKeys(p.Retired, older.Retired)
		p.Recipients = withoutKeys(p.Recipients, p.Retired)
	}
	if len(p.Recipients) == 0 && !p.Plain {
		p.Recipients = withoutKeys(older.Recipients, p.Retired)
	}
}

// joinKeys returns keys, followed by those of more that it lacks.
func joinKeys(keys, more []string) []string { return slices.Concat(keys, withoutKeys(more, keys)) }

func withoutKeys(keys, unwanted []string) []string {
	return slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return slices.Contains(unwanted, key) })
}
