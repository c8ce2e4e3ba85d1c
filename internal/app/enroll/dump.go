package enroll

import (
	"context"
	"fmt"
	"net"
	"slices"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/mysql/local"
)

// planDump adds to p the steps that start the dump service beside the host's MySQL server, which facts describes. grant is the watchers'
// reply to the enrollment.
func (h *host) planDump(ctx context.Context, p *Plan, grant api.Grant, facts local.Facts) error {
	var moves Plan
	b := h.planBackups(ctx, &moves, grant)
	if !h.keepsConfig(journal.DumpHost, etcPath("dump.yaml")) {
		if err := h.planDumpIdentity(p, &b); err != nil {
			return err
		}
	}
	store, keys, hasKeys := b.store, b.keys, b.hasKeys
	h.planStoreVariables(p, store)
	if hasKeys && h.StoreKeys == (api.StoreKeys{}) {
		p.note("The dump service gets the watchers' keys, which open the whole store. For keys of its own, set AWS_ACCESS_KEY_ID and "+
			"AWS_SECRET_ACCESS_KEY to keys of \"failoverd store policy dump URL --product %s\".", h.product)
	}
	files := append(p.planStoreDirectory(dumpUnit, store), secretFile("mysql", grant.Dump.Password))
	if hasKeys {
		files = append(files, secretFile("aws-access-key", keys.Access), secretFile("aws-secret-key", keys.Secret))
	}
	configuration := func(drills bool) file {
		addr := net.JoinHostPort(h.localAddress(facts), facts.Variables["port"])
		return file{etcPath("dump.yaml"), dumpYAML(h.product, h.Name, addr, grant.Dump.User, store, hasKeys, drills) + b.encryption.yaml(),
			public}
	}
	changed := h.planConfigFiles(p, journal.DumpHost, configuration(true), files...)
	planned := changed || configuration(true).isUpToDate() // else the host keeps a configuration that may name other stores and keys
	if planned {
		p.Steps, p.Notes = append(p.Steps, moves.Steps...), append(p.Notes, moves.Notes...)
	}
	p.planAppArmor()
	const check = "check the dump service's configuration, its account, its store and a server for drills"
	p.addPart(ofServices, check, func(ctx context.Context) error {
		if _, err := runCommand(ctx, "systemctl", "daemon-reload"); err != nil {
			return err
		}
		failure := runConfigCheck(ctx, "backup", "run", "--check")
		if failure == nil || ctx.Err() != nil || !changed || !configuration(true).isUpToDate() {
			return failure
		}
		// Backups are of use without drills.
		if err := configuration(false).write(); err != nil {
			return err
		}
		if err := runConfigCheck(ctx, "backup", "run", "--check"); err != nil {
			return err
		}
		h.outcome = append(h.outcome, fmt.Sprintf("Restore drills are off, because their server does not start here: %v", failure))
		return nil
	})
	p.addStartStep(dumpUnit, changed)
	if planned && b.encryption.lacksDecryptionKey() {
		h.outcome = append(h.outcome, "The backups stay encrypted. The dump service fetches their identity from the watchers, if they have "+
			"it. Without it every snapshot is a full one, and no drill runs here.")
	}
	h.outcome = append(h.outcome, fmt.Sprintf("Backups go to %s. For the weekly restore drill, see %s.", store, etcPath("dump.yaml")))
	return nil
}

// planDumpIdentity adds the step that writes the identity of b. In an installation without one, the host makes it for new backups, and
// goes on with its own for earlier ones.
func (h *host) planDumpIdentity(p *Plan, b *backupStore) error {
	if b.encryption.file == "" && (b.isNew || exists(etcPath(IdentityName))) {
		own, err := presentOrNewEncryption()
		if err != nil {
			return err
		}
		if b.isNew || slices.ContainsFunc(own.Recipients, func(r string) bool { return slices.Contains(b.encryption.Recipients, r) }) {
			b.encryption.Identity, b.encryption.file = own.Identity, own.file
			h.outcome = append(h.outcome, KeepIdentityAdvice(etcPath(own.file), h.product)...)
		}
	}
	p.planIdentity(b.encryption)
	return nil
}

// dumpYAML returns the configuration of a dump service, which logs in as user to the named server at addr and writes to the URL store.
// hasKeys adds S3 access keys, and without drills it switches off the drills and bases, which both start a server.
func dumpYAML(product, server, addr, user, store string, hasKeys, drills bool) string {
	keys, servers := "", "drill: {mysqld: /usr/sbin/mysqld}"
	if !drills {
		servers = "drill: {every: 0s, mysqld: /usr/sbin/mysqld}\nbase: {every: 0s}"
	}
	if hasKeys {
		keys = "    s3: {accessKey: {credential: aws-access-key}, secretKey: {credential: aws-secret-key}}\n"
	}
	return fmt.Sprintf(`%s# Edit it as you need: docs/configuration.md has all keys. Check it with: failoverd backup run --check
product: %s
server: {name: %s, addr: %s}
mysql: {user: %s, password: {credential: mysql}}
watchers:
  endpoints: [%s]
  tls: {ca: ca.crt, cert: dump.crt, key: dump.key}
stores:
  - name: store
    url: %s
%s# A weekly restore drill runs, and large data gets a daily physical base, whenever the disk has room for a copy of the data.
%s
log: {level: info, json: true}
`, generatedHeader, quoteYAML(product), quoteYAML(server), quoteYAML(addr), quoteYAML(user), watchersFile, quoteYAML(store), keys, servers)
}
