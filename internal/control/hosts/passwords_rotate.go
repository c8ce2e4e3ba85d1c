package hosts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// Accounts checks and changes the passwords of failoverd's MySQL accounts on a server, and ends their sessions.
type Accounts interface {
	// Count returns how many accounts of the server have the user name.
	Count(ctx context.Context, at topology.Server, user string) (int, error)
	// LogsIn reports whether the server accepts the password. An error means that the server did not check the password.
	LogsIn(ctx context.Context, at topology.Server, as api.Account) (bool, error)
	// Change logs in to a master as the account and changes its password. topology.ErrNotYet and topology.ErrUnreachable are retryable.
	Change(ctx context.Context, at topology.Server, as api.Account, password string) error
	// NewConnectionID returns a number above the IDs of all current sessions on the server.
	NewConnectionID(ctx context.Context, at topology.Server) (uint64, error)
	// EndSessions kills the users' sessions whose connection ID is below before.
	EndSessions(ctx context.Context, at topology.Server, users []string, before uint64) error
}

// replicaLoginTimeout is how long one step waits for the replicas of a server to reconnect.
const replicaLoginTimeout = 15 * time.Second

// RotatePasswords runs the next step of changing a product's MySQL passwords. sofar is the previous reply. Each step checks what is done.
//
// The new passwords go into the journal first, so every leader can use old or new. Then each account changes its password at the master.
// Once a server has applied that change, its replicas reconnect and its older sessions are killed.
func (s *Service) RotatePasswords(ctx context.Context, by requests.Caller, product string, sofar api.Rotation) (api.Rotation, error) {
	if _, err := s.runner.Product(product); err != nil {
		return api.Rotation{}, err
	}
	if s.installation == nil || s.accounts == nil {
		return api.Rotation{}, api.Errorf(api.Refused, "the leading watcher was set up with files, and does not know all four accounts").
			WithHelp("docs/manual-setup.md says how to change the passwords by hand, and how to switch to tokens")
	}
	if err := s.watcher.Confirm(ctx); err != nil {
		return api.Rotation{}, err
	}
	if _, busy := s.rotating.LoadOrStore(product, true); busy {
		return api.Rotation{ID: sofar.ID, Cleared: sofar.Cleared, Waiting: "another command takes a step of this rotation"}, nil
	}
	defer s.rotating.Delete(product)
	r := &passwordRotation{Service: s, by: by, product: product, settings: s.installation.Settings(),
		ID: sofar.ID, Cleared: sofar.Cleared}
	err := r.runNextStep(ctx)
	if wait, waits := errors.AsType[waitError](err); waits {
		r.Waiting, err = wait.Error(), nil
	}
	return r.Rotation, err
}

// waitError means that a password rotation cannot continue yet. Its text says what the rotation waits for.
type waitError string

func (w waitError) Error() string { return string(w) }

// waitf returns a waitError with a formatted text.
func waitf(format string, args ...any) error { return waitError(fmt.Sprintf(format, args...)) }

// passwordRotation is the state of one call of RotatePasswords.
type passwordRotation struct {
	*Service
	api.Rotation
	by       requests.Caller
	product  string
	settings api.Settings

	own  journal.Passwords    // the product's passwords in the journal
	seen *topology.Assessment // the latest evaluated probe results
	// present are the accounts that the master has. A product without backups may lack the dump account.
	present []journal.Account
}

// runNextStep advances the rotation by one step: it stores and sets the new passwords, ends one server's old sessions, or finishes.
func (r *passwordRotation) runNextStep(ctx context.Context) error {
	state := r.watcher.State()
	if r.own = state.Passwords[r.product]; r.ID > r.own.ID {
		return api.BadRequestf("id: %s has had no rotation %d", r.product, r.ID)
	}
	if r.Done = r.ID != 0 && !r.own.Rotating; r.Done {
		return nil
	}
	master, err := r.probe(ctx)
	if err != nil {
		return err
	}
	if !r.own.Rotating || state.RevokedSince(r.own.ID) { // a host that was removed meanwhile may know the new passwords
		if err := r.storeNewPasswords(ctx, master); err != nil {
			return err
		}
	}
	if r.ID != r.own.ID { // the command learns that the rotation is open before anything can stop it
		r.ID, r.Cleared = r.own.ID, nil
		return nil
	}
	if err := r.changeMasterPasswords(ctx, master); err != nil {
		return err
	}
	var waits []string
	for _, server := range r.seen.Chain.Servers {
		if slices.Contains(r.Cleared, server.Name) {
			continue
		}
		err := r.endOldSessions(ctx, server)
		wait, waiting := errors.AsType[waitError](err)
		if !waiting {
			return err
		}
		waits = append(waits, wait.Error())
	}
	if len(waits) > 0 {
		return waitError(strings.Join(waits, "; "))
	}
	return r.finish(ctx)
}

// probe probes the servers, finds which of failoverd's accounts the master has, and returns the master.
func (r *passwordRotation) probe(ctx context.Context) (master topology.Server, err error) {
	p, err := r.runner.Product(r.product)
	if err != nil {
		return master, err
	}
	if p.Chain.Standby() {
		return master, api.Errorf(api.Refused, "site %s does not write, and a change of a password is a write", p.Chain.Site.Name).
			WithHelp("each site rotates its own accounts while it writes: first \"failoverd switchover %s --to-site %s\"", r.product,
				p.Chain.Site.Name)
	}
	if p.Open != nil {
		return master, waitf("plan %d (%s) is open", p.Open.Plan.ID, requests.DescribePlan(p.Open.Plan))
	}
	live, err := r.watcher.Live(ctx, r.product, true)
	if err != nil {
		return master, requests.InternalError(err)
	}
	r.seen = live.Case.Assess()
	if master, _ = live.Case.Chain.At(topology.Master); !r.seen.Up(master.Name) {
		return master, waitf("the master %s does not answer (%s)", master.Name, r.seen.Contacts(master.Name))
	}
	for _, account := range journal.Accounts {
		user := r.settings.Account(account).User
		switch n, err := r.accounts.Count(ctx, master, user); {
		case err != nil:
			return master, waitf("%s: %v", master.Name, err)
		case n > 1:
			return master, api.Errorf(api.Refused, "%s has %d accounts named %s, and the watchers can change the password of only one",
				master.Name, n, user).WithHelp("keep one that all hosts may use, and DROP USER the others at the master")
		case n == 1 || account != journal.DumpAccount:
			r.present = append(r.present, account)
		}
	}
	return master, nil
}

// storeNewPasswords generates passwords and commits them to the journal. It fails if the dump service could not use them.
func (r *passwordRotation) storeNewPasswords(ctx context.Context, master topology.Server) error {
	if dump := r.dumpService(); dump != nil && dump.Password == nil {
		return api.Errorf(api.Refused, "the dump service at %s cannot take a new password: its host has not enrolled", dump.Server).
			WithHelp("enroll it: \"failoverd token create --role dump --product %s\"", r.product)
	}
	change := journal.PasswordChange{Product: r.product, After: r.own.ID, New: newPasswordSet()}
	if r.own.ID == 0 {
		change.Files = journal.PasswordSet{}
		for _, account := range journal.Accounts {
			change.Files[account] = r.settings.Account(account).Password
		}
		r.own.Sets = []journal.PasswordSet{change.Files}
	}
	for _, account := range r.present {
		if _, err := r.findWorkingLogin(ctx, master, account); err != nil {
			return err
		}
	}
	if err := r.runner.Commit(ctx, r.by, journal.Command{Passwords: &change}); err != nil {
		return err
	}
	r.own = r.watcher.State().Passwords[r.product]
	return nil
}

// credentials returns the account's MySQL user name together with the given password.
func (r *passwordRotation) credentials(account journal.Account, password string) api.Account {
	return api.Account{User: r.settings.Account(account).User, Password: password}
}

// findWorkingLogin tries the account's known passwords at the master, and returns the credentials that log in.
func (r *passwordRotation) findWorkingLogin(ctx context.Context, master topology.Server, account journal.Account) (api.Account, error) {
	for _, password := range r.own.Of(account) {
		if in, err := r.accounts.LogsIn(ctx, master, r.credentials(account, password)); err != nil {
			return api.Account{}, waitf("%s: %v", master.Name, err)
		} else if in {
			return r.credentials(account, password), nil
		}
	}
	user := r.settings.Account(account).User
	return api.Account{}, api.Errorf(api.Refused, "%s cannot log in at %s with any password that the watchers know", user, master.Name).
		WithHelp("as root there: ALTER USER %s IDENTIFIED BY '<password>', with the one that \"failoverd passwords show %s\" names",
			user, r.product)
}

// changeMasterPasswords sets the new password at the master for each account that does not have it yet.
func (r *passwordRotation) changeMasterPasswords(ctx context.Context, master topology.Server) error {
	for _, account := range r.present {
		now, err := r.findWorkingLogin(ctx, master, account)
		if err != nil {
			return err
		}
		password := r.own.Sets[0][account]
		if now.Password == password {
			continue
		}
		if why := cmp.Or(r.whyDumpNotReady(), whyAlterUserBlocks(r.seen)); why != "" {
			return waitError(why)
		}
		switch err := r.accounts.Change(ctx, master, now, password); {
		case errors.Is(err, topology.ErrNotYet), errors.Is(err, topology.ErrUnreachable):
			return waitf("%s: %v", master.Name, err)
		case err != nil:
			return api.Errorf(api.Refused, "%s: %v", master.Name, err).WithHelp("remove the cause, and give the same command again")
		}
	}
	return nil
}

// endOldSessions ends a server's sessions that logged in with an old password. Its replicas reconnect first, so replication is not cut.
func (r *passwordRotation) endOldSessions(ctx context.Context, server topology.Server) error {
	if why := cmp.Or(r.pendingReplacement(server), whyNotEndSessions(r.seen, server), r.whyBackupsBlock(server)); why != "" {
		return waitError(why)
	}
	if err := r.checkLogins(ctx, server); err != nil {
		return err
	}
	before, err := r.accounts.NewConnectionID(ctx, server)
	if err != nil {
		return waitf("%s: %v", server.Name, err)
	}
	if err := r.reconnectReplicas(ctx, server); err != nil {
		return err
	}
	var users []string
	for _, account := range r.present {
		users = append(users, r.settings.Account(account).User)
	}
	if err := r.accounts.EndSessions(ctx, server, users, before); err != nil {
		return waitf("%s: %v", server.Name, err)
	}
	r.Cleared = append(r.Cleared, server.Name)
	return nil
}

// checkLogins returns nil if the new passwords log in at the server, and no former one does.
func (r *passwordRotation) checkLogins(ctx context.Context, server topology.Server) error {
	for _, account := range r.present {
		for i, password := range r.own.Of(account) {
			as := r.credentials(account, password)
			switch in, err := r.accounts.LogsIn(ctx, server, as); {
			case err != nil:
				return waitf("%s: %v", server.Name, err)
			case i == 0 && !in:
				return waitf("%s does not have the new password of %s yet%s", server.Name, as.User, whyNotCaughtUp(r.seen, server))
			case i > 0 && in:
				return api.Errorf(api.Refused, "%s also accepts a former password of %s", server.Name, as.User).
					WithHelp("as root at the master: ALTER USER %s DISCARD OLD PASSWORD. Then give the same command again", as.User)
			}
		}
	}
	return nil
}

// reconnectReplicas runs a plan that reconnects the replicas of source with the new replication password.
func (r *passwordRotation) reconnectReplicas(ctx context.Context, source topology.Server) error {
	plan := promote.ForNewPassword(r.seen, source, r.by.Actor)
	if plan == nil {
		return nil
	}
	id, err := r.runner.CommitPlan(ctx, r.by, requests.Plan{}, r.seen.Chain, nil, plan)
	if err != nil && requests.AsError(err).Code == api.Stale {
		return waitf("the replicas of %s: %s", source.Name, requests.AsError(err).Message)
	} else if err != nil {
		return err
	}
	r.runner.AwaitPlan(ctx, r.product, id, replicaLoginTimeout)
	history := r.watcher.State().History
	at := slices.IndexFunc(history, func(e journal.Entry) bool { return e.Plan == id && e.Result != "" })
	switch {
	case at < 0:
		return waitf("the replicas of %s reconnect in plan %d", source.Name, id)
	case history[at].Result == journal.ResultDone:
		return nil
	}
	if live, err := r.watcher.Live(ctx, r.product, true); err == nil && whyNotEndSessions(live.Case.Assess(), source) != "" {
		return waitf("the replicas of %s did not reconnect: %s", source.Name, history[at].Outcome)
	}
	return api.Errorf(api.Refused, "the replicas of %s did not reconnect: %s", source.Name, history[at].Outcome).
		WithHelp("\"failoverd topology %s\" shows their links. Remove the cause, and give the same command again", r.product)
}

// awaitPeer waits until the standby has all that the master has now. If it took over without the new passwords, this site could not log in
// there, and so would not fence itself.
func (r *passwordRotation) awaitPeer(ctx context.Context) error {
	site := r.seen.Chain.Site
	if site == nil || site.Peer.Foreign() {
		return nil
	}
	master, _ := r.seen.Facts(r.seen.Chain.Master())
	arrived := false
	r.runner.PollUntil(ctx, replicaLoginTimeout, func() bool {
		live, err := r.watcher.Live(ctx, r.product, false)
		arrived = err == nil && master != nil && live.Case.Peer.Executed().Contains(master.Executed)
		return arrived
	})
	if !arrived {
		return waitf("%s is not seen to have the new passwords: \"failoverd status %s\" there shows its feed", site.Peer, r.product)
	}
	return nil
}

// finish ends the password rotation. It first checks the logins at all servers again, because a killed session may have changed a password.
func (r *passwordRotation) finish(ctx context.Context) error {
	servers := r.seen.Chain.Servers
	failures := make([]error, len(servers))
	var checks sync.WaitGroup
	for i, server := range servers {
		checks.Go(func() { failures[i] = r.checkLogins(ctx, server) })
	}
	checks.Wait()
	for i, server := range servers {
		if failures[i] != nil {
			r.Cleared = slices.DeleteFunc(r.Cleared, func(name string) bool { return name == server.Name })
			return failures[i]
		}
		if why := whyNotConnected(r.seen, server); why != "" {
			return waitError(why)
		}
	}
	if err := r.awaitPeer(ctx); err != nil {
		return err
	}
	if r.watcher.State().RevokedSince(r.ID) {
		return waitError("a certificate was revoked meanwhile")
	}
	if err := r.runner.Commit(ctx, r.by, journal.Command{Passwords: &journal.PasswordChange{Product: r.product, After: r.ID}}); err != nil {
		return err
	}
	r.Done = true
	return nil
}
