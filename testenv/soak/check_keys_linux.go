package soak

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/testenv/ledger"
	"github.com/failoverd/failoverd/testenv/soak/twin"
)

var privateKey = regexp.MustCompile(`AGE-SECRET-KEY-[0-9A-Z-]+`)

// keysIn returns the private keys in the files that the patterns match.
func keysIn(patterns ...string) (keys []string) {
	for _, text := range readAll(patterns...) {
		keys = append(keys, privateKey.FindAllString(text, -1)...)
	}
	return keys
}

func readAll(patterns ...string) (texts []string) {
	for _, pattern := range patterns {
		paths, _ := filepath.Glob(pattern) // the patterns are right
		for _, path := range paths {
			if text, err := os.ReadFile(path); err == nil {
				texts = append(texts, string(text))
			}
		}
	}
	return texts
}

// keysAt returns the keys that root finds on a host: in its files, and at a watcher's by the manual's command.
func (r *round) keysAt(ctx context.Context, m *machine) []string {
	root, err := m.Path("/")
	if err != nil {
		return nil
	}
	const saved = "/root/saved-identity.txt"
	_, _ = m.Run(ctx, "failoverd backup identity shop --save "+saved) // only a watcher's host can
	defer os.Remove(root + saved)
	return keysIn(root+saved, root+"/etc/failoverd/identity*.txt", root+"/var/lib/failoverd-dump/identity*.txt")
}

func distinct(keys []string) []string { return slices.Compact(slices.Sorted(slices.Values(keys))) }

func writeKeys(path string, keys []string) error {
	return os.WriteFile(path, []byte(strings.Join(distinct(keys), "\n")+"\n"), 0o600)
}

// asksForKey says that status asks the DBA to keep a copy.
func (r *round) asksForKey(ctx context.Context) bool {
	r.look(ctx)
	return len(r.product().Problems().Of(summary.IdentityNotKept)) > 0
}

// keysAfterDisaster returns the keys that a restore may count on. Those are the DBA's copies. Only while status still asks for a copy do
// the hosts count too, without the one whose loss takes the most.
func (r *round) keysAfterDisaster(ctx context.Context) (keys []string, whose string) {
	g := r.hosts
	kept := keysIn(g.safe)
	if !r.asksForKey(ctx) {
		return kept, "with the DBA's copies of the keys"
	}
	at := map[*machine][]string{}
	for _, m := range g.machines {
		at[m] = r.keysAt(ctx, m)
	}
	for _, gone := range g.machines {
		left := slices.Clone(kept)
		for m, own := range at {
			if m != gone {
				left = append(left, own...)
			}
		}
		left = distinct(left)
		if keys == nil || len(left) < len(keys) {
			keys, whose = left, "with the keys that are left without "+gone.Name
		}
	}
	return keys, whose
}

// keepKeysIfAsked copies the keys into the safe. A DBA with other duties does that days after status has asked.
func (r *round) keepKeysIfAsked(ctx context.Context) {
	g := r.hosts
	if !r.asksForKey(ctx) {
		return
	}
	err := errors.Join(writeKeys(g.safe, slices.Concat(keysIn(g.safe), r.keysAt(ctx, g.dumpHost()))),
		r.command(ctx, "backup", "identity", product, g.safe))
	if err != nil {
		r.findf(adviceWorks, "status asks for a copy of the key, and takes none: %v", err)
	}
}

// checkKeptBackups restores on this machine, from the store alone. The moment of the twin must come back as the twin is, and any other
// moment that status promises with the writes until then.
func (r *round) checkKeptBackups(ctx context.Context, moment time.Time) {
	if err := r.settle(ctx, moment); err != nil {
		r.findf(keptBackupsOpen, "the chain is healthy, and the recovery point stands still: %v", err)
		return
	}
	keys, whose := r.keysAfterDisaster(ctx)
	if err := r.restoreKept(ctx, keys, moment); err != nil {
		r.findf(keptBackupsOpen, "%s, %v", whose, err)
	}
}

func (r *round) restoreKept(ctx context.Context, keys []string, moment time.Time) error {
	site, reader := r.hosts.site, r.readers.Servers[0]
	identity := filepath.Join(r.dir, "given.txt")
	if err := writeKeys(identity, keys); err != nil {
		return err
	}
	by := access{flags: []string{"--store", site.StoreURL(), "--identity", identity}, env: strings.Fields(site.StoreKeys())}
	latest := wish{moment: moment}
	if _, err := r.restore(ctx, reader, latest, by); err != nil {
		return fmt.Errorf("%s fails: %w", latest, err)
	}
	r.Restores.ToMoment++
	if err := r.askLikeTwin(ctx, keptBackupsOpen, latest.String(), twin.Asked{Server: reader}, twin.Data); err != nil {
		return err
	}
	ids, err := ledger.IDs(ctx, reader.DB())
	if err != nil {
		return err
	}
	earlier, promised := r.promisedMoment(moment)
	if !promised {
		return nil
	}
	got, err := r.restore(ctx, reader, earlier, by)
	if err != nil {
		return fmt.Errorf("%s fails, though status promises that moment: %w", earlier, err)
	}
	r.Restores.ToMoment++
	for _, finding := range ledger.JudgeRestore(r.load.writer.Writes().Among(ids), earlier.moment, earlier.moment, got.ids) {
		r.findf(keptBackupsOpen, "%s %s", earlier, finding)
	}
	return nil
}

// promisedMoment draws a moment before the limit to which status says that a restore can go.
func (r *round) promisedMoment(limit time.Time) (w wish, promised bool) {
	backups := r.product().Backups
	if backups == nil || backups.Restorable == nil || len(backups.Restorable.Windows) == 0 {
		return w, false
	}
	window := oneOf(r.chance, backups.Restorable.Windows...)
	w.moment = r.between(window.From, window.To)
	return w, w.moment.Before(limit)
}
