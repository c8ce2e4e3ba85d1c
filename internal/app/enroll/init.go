package enroll

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/app/serve"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/object/s3"
	"github.com/failoverd/failoverd/internal/object/selftest"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/internal/topology"
)

// Installation holds the operator's settings for a new installation, from the flags of "failoverd init".
type Installation struct {
	// Store is the URL of the object store.
	Store string
	// Product, if not empty, is the product whose master the MySQL server of this host becomes.
	Product string
	// Operator is the name in the first operator's certificate. Root's commands use the watcher's, which renews itself.
	Operator string
	// Backup, if not nil, is restored into the server of Product.
	Backup Backup
	// Encryption has the identity that opens Backup. The installation goes on with it. Without one it gets a new identity.
	Encryption Encryption
}

const (
	// The file begunMark exists once init has created this host's CA, and has the name of a standby's site. foundedMark exists once the
	// host's watcher has led a cluster; it must then never bootstrap another.
	begunMark   = stateDir + "/init/begun"
	foundedMark = stateDir + "/init/founded"
	// operator is the base name of the first operator's certificate and key files.
	operator = "operator"
)

// Init makes this host the first watcher of a new installation. It returns closing messages for the operator.
func Init(ctx context.Context, in Installation, o Options, console Console) (outcome []string, err error) {
	o.Roles = []journal.HostRole{journal.WatcherHost}
	if in.Product != "" {
		o.Roles = append(o.Roles, journal.DatabaseHost)
	}
	if in.Product != "" && !topology.IsName(in.Product) {
		return nil, usageErrorf("--product %q: a name has only letters, digits, dots, dashes and underscores", in.Product)
	}
	storeCA, err := s3.ReadCA(in.Store) // it checks the URL too
	if err != nil {
		return nil, usageErrorf("--store: %w", err)
	}
	if in.Backup != nil && o.Standby.PeerUser != "" {
		return nil, usageErrorf("the first copy comes either --from-backup or by --peer-user")
	}
	site, peerCA, err := o.Standby.site(in.Product)
	if err != nil {
		return nil, err
	}
	unlock, err := lockAndCheckHost(ctx)
	if err != nil {
		return nil, err
	}
	defer unlock()
	if !exists(begunMark) && (exists(caFile) || exists(etcPath("watcher.yaml")) || exists(watcherData+"/raft.db")) {
		return nil, refusef("this host belongs to an installation already: it has %s, watcher.yaml or a watcher's data", caFile).
			WithHelp("\"failoverd init\" runs once, on the first host. Others take a token: \"failoverd token create\" on a watcher")
	}
	if began, err := os.ReadFile(begunMark); err == nil {
		if err := checkSameSite(string(began), o.Standby.Site); err != nil {
			return nil, err
		}
	}
	h, err := newHost(o, in.Product, "", console)
	if err != nil {
		return nil, err
	}
	h.site, h.peerCA = site, peerCA
	in.Store = h.adoptStoreCA(in.Store, string(storeCA))
	if !slices.ContainsFunc(h.Roles, func(role journal.HostRole) bool { return !slices.Contains(h.finished, role) }) {
		return []string{h.Name + " is set up already: nothing was changed."}, nil
	}
	if goOn, err := finishRestart(ctx, console); err != nil || !goOn {
		return nil, err
	}
	if goOn, err := finishExchange(ctx, console); err != nil || !goOn {
		return nil, err
	}
	h.mysql = localServer() // the exchange ends the restore's account
	if h.backup = in.Backup; h.backup != nil && !exists(restoredMark) {
		if h.backupText, err = h.backup.Describe(ctx); err != nil {
			return nil, err
		}
	}
	plan, settings, err := h.planInit(ctx, in)
	if err != nil {
		return nil, err
	}
	if h.backup != nil {
		h.restorePolicy(ctx, &plan)
		h.restoreSettings(ctx, &plan)
	}
	// The MySQL server enrolls as any other does, once there is a watcher to ask. Its steps are shown now.
	preview, server := plan, *h
	preview.Steps, server.Roles = slices.Clone(plan.Steps), h.Roles[1:]
	h.lookAtWatcherPorts(ctx, &preview, api.Grant{})
	if err := server.planServices(ctx, &preview, api.Grant{First: true, Settings: settings}); err != nil {
		return nil, err
	}
	if in.Product != "" {
		preview.addStartStep(refreshTimer, false)
	}
	if run, err := console.Propose(ctx, preview); err != nil || !run {
		return nil, err
	}
	if err := plan.run(ctx, console); err != nil {
		return nil, err
	}
	if in.Product != "" {
		server.finished = append(server.finished, journal.WatcherHost)
		if err := server.enrollSelf(ctx, preview); err != nil {
			return nil, err
		}
	}
	outcome = append(server.outcome, fmt.Sprintf("Move %s to a safe place off this host, with a copy of ca.crt.", etcPath("ca.key")))
	if in.Encryption.Identity == "" {
		outcome = append(outcome, KeepIdentityAdvice(etcPath(IdentityName), cmp.Or(in.Product, "PRODUCT"))...)
	}
	return outcome, h.saveRoles()
}

// planInit returns the steps that create a new installation, and the settings of its first watcher.
func (h *host) planInit(ctx context.Context, in Installation) (Plan, api.Settings, error) {
	p := Plan{Title: h.planTitle() + ", and founds an installation"}
	if present, err := pki.Inspect(etcPath("watcher.crt")); err == nil &&
		(present.Name != h.Name || !slices.Contains(present.Hosts, h.Address)) {
		return p, api.Settings{}, refusef("init began here with the name %s and the address %s", present.Name, strings.Join(present.Hosts, ", ")).
			WithHelp("give the same again. To start over, purge the package and install it again")
	}
	account := func(user, secret string) api.Account {
		present, _ := os.ReadFile(etcPath("secrets", secret)) // servers may have it already
		return api.Account{User: userAt(h.Standby.Site, user), Password: cmp.Or(strings.TrimSpace(string(present)), api.NewPassword())}
	}
	settings := api.Settings{Store: in.Store, Probe: account(probeUser, "probe"), Control: account(controlUser, "control"),
		Replication: account(replicationUser, "replication"), Dump: account("failoverd_dump", "dump")}
	encryption := in.Encryption
	if encryption.Identity == "" {
		var err error
		if encryption, err = presentOrNewEncryption(); err != nil {
			return p, settings, err
		}
	}
	settings.Identity, settings.Recipients = encryption.Identity, encryption.Recipients
	if isBucket(in.Store) {
		p.addPart(ofServices, "test the store "+in.Store, func(ctx context.Context) error { return h.testStore(ctx, in.Store) })
	}
	p.addPart(ofServices, "create the CA, the issuer, the signing key, and certificates for this watcher and the operator "+in.Operator,
		func(context.Context) error { return h.createKeys(in.Operator, h.Standby.Site) })
	if err := h.planStoreTakeover(ctx, &p, in.Store); err != nil {
		return p, settings, err
	}
	p.addWriteStep(append(h.storeCAFiles(), peerCAFiles(h.peerCA, nil)...)...)
	self := []api.Watcher{h.raftMember()}
	if !exists(watchersFile) {
		p.addWriteStep(watcherListFile(self))
	}
	changed := h.configureWatcher(&p, settings, self, pki.RoleWatcher)
	p.planStoreMarker(in.Store)
	if !exists(foundedMark) {
		p.addPart(ofServices, "let the watcher found the cluster", func(context.Context) error { return serve.MarkFirstStart(watcherData) })
	}
	p.addStartStep(watcherUnit, changed)
	p.addPart(ofServices, "wait until a watcher leads", func(ctx context.Context) error {
		c, err := RootClient()
		if err != nil {
			return err
		}
		if _, err := c.Tokens(ctx); err != nil { // only a leader answers
			return watcherUnit.errorWithLog(ctx, err)
		}
		return file{foundedMark, "", private}.write()
	})
	if in.Product == "" { // else the server's enrollment does it
		p.addStartStep(refreshTimer, false)
		p.note("Open the TCP ports %s and %s at each watcher for the other hosts.", api.WatcherPort, api.RaftPort)
	}
	return p, settings, nil
}

// testStore verifies that the watchers can publish in the store, before any configuration names it.
func (h *host) testStore(ctx context.Context, url string) error {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	store, err := backupStore{store: url, ca: h.storeCA, keys: h.StoreKeys}.open(ctx)
	if err == nil {
		err = selftest.Publishing(ctx, store, "selftest/"+h.Name+"/")
	}
	if err != nil && isS3(url) && h.StoreKeys == (api.StoreKeys{}) {
		return fmt.Errorf("%w. If the host has no IAM role, set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY; sudo drops them", err)
	}
	return err
}

// createKeys makes whatever is missing of the installation's keys and this host's certificates.
func (h *host) createKeys(operatorName, site string) error {
	if err := (file{begunMark, site, private}).write(); err != nil {
		return err
	}
	if err := mkdir(etcDir, 0o755); err != nil { // only the packages bring it
		return err
	}
	caKey := etcPath("ca.key")
	for _, pair := range []struct {
		name   string
		create func(cert, key string) error
	}{
		{"ca", pki.CreateCA},
		{"issuer", func(cert, key string) error { return pki.CreateIssuer(caFile, caKey, cert, key) }},
		{operator, func(cert, key string) error {
			return pki.Issue(caFile, caKey, cert, key, pki.Request{Role: pki.RoleOperator, Name: operatorName})
		}},
		{pki.RoleWatcher, h.createWatcherPair},
	} {
		cert, key := etcPath(pair.name+".crt"), etcPath(pair.name+".key")
		if exists(cert) {
			continue
		}
		// A key is written before its certificate, so nothing has used one that is alone.
		if err := os.Remove(key); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if err := pair.create(cert, key); err != nil {
			return err
		}
	}
	issuerKey, err := os.ReadFile(etcPath("issuer.key"))
	if err != nil {
		return err
	}
	if err := (file{etcPath("issuer.key"), string(issuerKey), forService}).write(); err != nil || exists(etcPath("publish.key")) {
		return err
	}
	key, err := publish.GenerateKey()
	if err != nil {
		return err
	}
	pem, err := key.PEM()
	if err != nil {
		return err
	}
	return file{etcPath("publish.key"), string(pem), forService}.write()
}

// createWatcherPair creates the first watcher's key and certificate. The issuing CA signs it, so that it renews like other hosts'
// certificates.
func (h *host) createWatcherPair(certPath, keyPath string) error {
	issuer, err := pki.LoadIssuer(caFile, etcPath("issuer.crt"), etcPath("issuer.key"))
	if err != nil {
		return err
	}
	pem, err := pki.NewKey()
	if err != nil {
		return err
	}
	key, err := pki.ParseKey(pem)
	if err != nil {
		return err
	}
	chain, err := issuer.Sign(key.Public(), api.CertificateFor(pki.RoleWatcher, "", h.Name, h.Address))
	if err != nil {
		return err
	}
	return writeAll([]file{{keyPath, string(pem), forService}, {certPath, string(chain), public}})
}

// enrollSelf enrolls the first host's MySQL server, with a token that it creates and never prints. approved is the plan that the operator
// confirmed.
func (h *host) enrollSelf(ctx context.Context, approved Plan) error {
	e := enrollment{host: h}
	c, err := RootClient()
	if err != nil {
		return err
	}
	info, err := c.CreateToken(ctx, api.TokenRequest{Roles: h.Roles, Product: h.product, For: "10m"})
	if err == nil {
		e.token, err = api.ParseToken(info.Token)
	}
	if err == nil {
		err = e.connect(ctx)
	}
	if err != nil {
		return &StepError{Step: "create a token for this host's MySQL server", Err: err}
	}
	return e.run(ctx, approved)
}

// RootClient returns a client with the certificate of this host's watcher, as root's commands have it.
func RootClient() (*api.Client, error) { return newAPIClient(pki.RoleWatcher) }
