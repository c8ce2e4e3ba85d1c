package enroll

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/pki"
)

// machineRoles are the roles of the certificates that a host can have. Each is in /etc/failoverd as ROLE.crt and ROLE.key.
var machineRoles = []string{pki.RoleWatcher, pki.RoleGuard, pki.RoleDump, pki.RoleFollower}

// Enroll sets this host up for the roles of an enrollment token. It returns closing messages for the operator, a sentence each. After a
// *StepError, repeating the call resumes. After any other error nothing has changed on the host.
func Enroll(ctx context.Context, token api.Token, o Options, console Console) (outcome []string, err error) {
	if len(o.Roles) == 0 {
		o.Roles = token.Roles
	}
	if token.Many && !slices.Equal(o.Roles, token.Roles) {
		return nil, usageErrorf("a token for many hosts has only the role web")
	}
	unlock, err := lockAndCheckHost(ctx)
	if err != nil {
		return nil, err
	}
	defer unlock()
	h, err := newHost(o, token.Product, token.Endpoints[0], console)
	if err != nil {
		return nil, err
	}
	e := enrollment{host: h, token: token}
	if exists(e.statePath("done")) && !slices.ContainsFunc(h.Roles, func(r journal.HostRole) bool { return !slices.Contains(h.finished, r) }) {
		return []string{h.Name + " has finished its enrollment with this token: nothing was changed."}, nil
	}
	if goOn, err := finishRestart(ctx, console); err != nil || !goOn {
		return nil, err
	}
	if err := e.connect(ctx); err != nil {
		return nil, err
	}
	if token.Many {
		return e.enrollPassing(ctx)
	}
	h.tokenID = token.ID()
	preview, err := e.plan(ctx, true)
	if err != nil {
		return nil, err
	}
	if run, err := console.Propose(ctx, preview); err != nil || !run {
		return nil, err
	}
	if err := e.run(ctx, preview); err != nil {
		return nil, err
	}
	return h.outcome, nil
}

// enrollment is the state of one run of "failoverd enroll": the host, its token and the connection to the watchers.
type enrollment struct {
	*host
	token api.Token
	// ca is the CA file that matches the fingerprint in the token. watchers is an API client that trusts this CA, and has no client
	// certificate.
	ca       string
	watchers *api.Client
}

// statePath returns the path of the named file in this token's state directory.
func (e *enrollment) statePath(name string) string {
	return filepath.Join(stateDir, e.token.ID(), name)
}

// connect fetches the CA and checks it against the fingerprint in the token. The token's secret goes only to a watcher certified by that
// CA.
func (e *enrollment) connect(ctx context.Context) error {
	ca, err := e.token.FetchCA(ctx)
	if err != nil {
		return err
	}
	if present, err := os.ReadFile(caFile); err == nil && string(present) != ca {
		return refusef("this host belongs to another installation: %s is not the CA that the token pins", caFile).
			WithHelp("take a token of this host's own watchers. To move the host, purge the package and install it again")
	}
	trusting, err := api.WatchersOf(ca)
	if err != nil {
		return err
	}
	if e.watchers, err = api.NewClient(e.token.Endpoints, trusting); err != nil {
		return usageErrorf("the token is damaged: %w", err)
	}
	e.ca, e.watchers.Via = ca, api.ViaCLI
	return nil
}

// run redeems the token and sets the host up. approved is the plan that the operator confirmed.
func (e *enrollment) run(ctx context.Context, approved Plan) error {
	use := "make this host's keys, and use the token"
	if e.site != nil {
		use = "log in at the peer, and compare this server with it"
	}
	plan, err := e.plan(ctx, false)
	if err == nil && plan.Restarts && !approved.Restarts {
		err = errors.New("MySQL has changed meanwhile, and needs a restart that you were not asked about")
	}
	if err != nil {
		return &StepError{Step: use, Err: err}
	}
	e.console.Done(use)
	if err := plan.run(ctx, e.console); err != nil {
		return err
	}
	// Other watchers may have enrolled meanwhile. If this fails, the timer does it within a minute.
	_, _ = Refresh(ctx, e.Version)
	for _, role := range machineRoles {
		if err := os.Remove(e.statePath(role + ".key")); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return errors.Join(e.saveRoles(), file{e.statePath("done"), "", private}.write())
}

// plan sends the enrollment request, and returns the set-up steps. With preview, it neither uses up the token nor changes the host, and the
// steps are only for display.
func (e *enrollment) plan(ctx context.Context, preview bool) (Plan, error) {
	var p Plan
	e.outcome = nil
	ask := api.EnrollRequest{Secret: e.token.Secret, Product: e.product, Roles: e.Roles, Name: e.Name, Address: e.Address, Zone: e.Zone,
		Requests: map[string][]byte{}, DryRun: preview, OwnStoreKeys: e.StoreKeys != api.StoreKeys{}}
	keys := map[string]string{}
	for _, role := range api.CertificateRoles(e.Roles) {
		var err error
		if keys[role], ask.Requests[role], err = e.loadKeyAndCSR(role, !preview); err != nil {
			return p, err
		}
	}
	grant, err := e.watchers.Enroll(ctx, ask)
	if err != nil {
		return p, err
	}
	if !preview {
		e.askAgain = func(ctx context.Context) (api.Grant, error) { return e.watchers.Enroll(ctx, ask) }
	}
	if err := e.applyReplacement(grant); err != nil {
		return p, err
	}
	p.Title = e.planTitle()
	if err := e.checkStoreIsShared(&grant, e.token.Pin); err != nil {
		return p, err
	}
	grant.Store = e.adoptStoreCA(grant.Store, grant.StoreCA)
	files := append([]file{{caFile, e.ca, public}, watcherListFile(grant.Watchers)}, e.storeCAFiles()...)
	files = append(files, peerCAFiles(grant.PeerCA, grant.PeerCAs)...)
	if e.tokenID != "" { // init has done this
		more, err := e.planStandby(grant)
		if files = append(files, more...); err != nil {
			return p, err
		}
	}
	for _, role := range api.CertificateRoles(e.Roles) {
		if err := e.checkSameIdentity(role); err != nil {
			return p, err
		}
		files = append(files, file{etcPath(role + ".key"), keys[role], keyMode(role)},
			file{etcPath(role + ".crt"), grant.Certificates[role], public})
	}
	p.addWriteStep(files...)
	if e.hasRole(journal.WatcherHost) {
		if preview {
			e.lookAtWatcherPorts(ctx, &p, grant)
		}
		if err := e.planWatcher(&p, grant); err != nil {
			return p, err
		}
	}
	if err := e.planServices(ctx, &p, grant); err != nil {
		return p, err
	}
	p.addStartStep(refreshTimer, false)
	return p, nil
}

// planServices adds the steps of the host's roles other than watcher. grant is the watchers' reply to the enrollment. If several things
// stand in the way, the error is *Obstacles and has them all.
func (h *host) planServices(ctx context.Context, p *Plan, grant api.Grant) error {
	var database, web error
	if h.hasMySQL() {
		database = h.planDatabase(ctx, p, grant)
	}
	if h.hasRole(journal.WebHost) {
		web = h.planWeb(ctx, p, grant)
	}
	return p.verdict(h.Name, database, web)
}

// keyMode returns the file mode of a role's private key. The guard and the follower run as root.
func keyMode(role string) fs.FileMode {
	if role == pki.RoleWatcher || role == pki.RoleDump {
		return forService
	}
	return private
}

// loadKeyAndCSR returns the private key for a role, and its signing request. If there is no key yet and create is false, both are empty.
// The key is saved before the watchers see the request, because only its owner may repeat the enrollment.
func (e *enrollment) loadKeyAndCSR(role string, create bool) (pem string, request []byte, err error) {
	path := e.statePath(role + ".key")
	content, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		if !create {
			return "", nil, nil
		}
		if content, err = pki.NewKey(); err == nil {
			err = file{path, string(content), private}.write()
		}
	}
	if err != nil {
		return "", nil, err
	}
	if request, err = e.token.SigningRequest(content); err != nil {
		return "", nil, fmt.Errorf("%s: %w", path, err)
	}
	return string(content), request, nil
}

// checkSameIdentity returns an error if the role's new certificate would have another name or product than its existing one. The host's
// configuration would then no longer fit.
func (e *enrollment) checkSameIdentity(role string) error {
	path, wanted := etcPath(role+".crt"), api.CertificateFor(role, e.product, e.Name, e.Address)
	present, err := pki.Inspect(path)
	unbound := len(present.Products) == 0 && !present.Issued // as certificates were before 0.3.0
	if err != nil || present.Name == wanted.Name && (e.replaces || slices.Equal(present.Hosts, wanted.Hosts)) &&
		(unbound || slices.Equal(present.Products, wanted.Products)) {
		return nil
	}
	owner := strings.Join(slices.Concat([]string{present.Name}, present.Hosts, present.Products), ", ")
	if present.Role == pki.RoleFollower && !slices.Equal(present.Products, wanted.Products) {
		return refusef("this host has the role already, for other products: %s is for %s", path, owner).
			WithHelp("to follow several products, move that file and follow.yaml away, take a token without --product, " +
				"and give --proxy PRODUCT=HOST:PORT for each")
	}
	return refusef("this host has the role already, under another name, address or product: %s is for %s", path, owner).
		WithHelp("give the same again. For a new address, take a token of \"failoverd token create --replace %s\". To start this role "+
			"over, move that file and the configuration that names it away", present.Name)
}
