package hosts

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/pki"
)

// Voters changes the members of the Raft cluster.
type Voters interface {
	// Remove removes a watcher from the cluster. That watcher must not be the leader.
	Remove(ctx context.Context, id string) error
	// Transfer hands the leadership to a watcher, or to any other if to is empty.
	Transfer(ctx context.Context, to string) error
}

// hostRemoval is the state of one request to remove a host. Its steps are recomputed each time, so a repeated request resumes the removal.
type hostRemoval struct {
	*Service
	by    requests.Caller
	ask   api.RemoveHostRequest
	reply api.HostRemoval
	steps []removalStep
}

// removalStep is one step of a host's removal. If waits is not empty, it says what the step waits for, and the caller must repeat the
// request.
type removalStep func(context.Context) (waits string, err error)

// addStep appends a step to the removal. text describes the step to the operator.
func (r *hostRemoval) addStep(text string, do removalStep) {
	r.steps, r.reply.Steps = append(r.steps, do), append(r.reply.Steps, text)
}

// addNote adds a formatted note for the operator to the reply.
func (r *hostRemoval) addNote(format string, args ...any) {
	r.reply.Notes = append(r.reply.Notes, fmt.Sprintf(format, args...))
}

// RemoveHost removes a host from its chain and from the Raft cluster, and revokes its certificates. A Stale error can be retried.
func (s *Service) RemoveHost(ctx context.Context, by requests.Caller, ask api.RemoveHostRequest) (api.HostRemoval, error) {
	if s.installation == nil {
		return api.HostRemoval{}, api.Errorf(api.Refused, "the hosts of this installation were set up with files, and have not enrolled").
			WithHelp("use \"failoverd apply\", \"failoverd watchers remove\" and \"failoverd tls revoke\": see docs/manual-setup.md")
	}
	if err := s.checkRevocationSafe(journal.Revocation{}); err != nil {
		return api.HostRemoval{}, err
	}
	state := s.watcher.State()
	hosts := allHosts(state, s.cluster.Watchers())
	host, err := hosts.find(ask.Name)
	if err != nil {
		return api.HostRemoval{}, err
	}
	r := &hostRemoval{Service: s, by: by, ask: ask,
		reply: api.HostRemoval{Host: host, Steps: []string{}, Secrets: secretsKnownTo(state, host)}}
	if err := r.planSteps(ctx, state, hosts); err != nil || ask.DryRun {
		return r.reply, err
	}
	if err := s.recordHost(ctx, by, host); err != nil { // the steps take away what a host without a record is known by
		return r.reply, err
	}
	for _, step := range r.steps {
		if r.reply.Waits, err = step(ctx); err != nil || r.reply.Waits != "" {
			return r.reply, err
		}
	}
	r.reply.Done = true
	return r.reply, nil
}

// planSteps builds the steps that remove the host, or returns why it cannot be removed. hosts lists all known hosts.
func (r *hostRemoval) planSteps(ctx context.Context, state *journal.State, hosts hostList) error {
	host := r.reply.Host
	var token *api.TokenRequest
	if r.ask.Replace {
		request, err := r.replacementRequest(state)
		if err != nil {
			return err
		}
		token = &request
	}
	member, err := r.planWatcherRemoval()
	if err != nil {
		return err
	}
	for _, product := range productsServedBy(state, host) {
		if err := r.planServerRemoval(ctx, product); err != nil {
			return err
		}
	}
	if member {
		r.addStep("take the watcher "+host.Name+" out of the cluster", func(ctx context.Context) (string, error) {
			return "", r.voters.Remove(ctx, host.Name)
		})
	}
	r.planRevocation(hosts, token)
	return nil
}

// planWatcherRemoval checks that the Raft cluster keeps a majority without the host's watcher, and adds a leadership transfer if that
// watcher leads. member is false if the host has no watcher.
func (r *hostRemoval) planWatcherRemoval() (member bool, err error) {
	host, all := r.reply.Host, r.cluster.Watchers()
	others := slices.DeleteFunc(slices.Clone(all), func(w api.Watcher) bool { return w.ID == host.Name && host.Has(journal.WatcherHost) })
	left := api.Status{Watcher: r.cluster.ID(), Leads: true, Watchers: others}.Answering()
	switch {
	case len(others) == len(all):
		return false, nil
	case len(others) == 0:
		return false, api.Errorf(api.Refused, "%s is the only watcher", host.Name).
			WithHelp("enroll another one first: \"failoverd token create --role watcher\"")
	case left.Storing() <= left.Voters()/2:
		return false, api.Errorf(api.Stale, "without %s the watchers would have no majority: %s", host.Name, left.Missing()).
			WithHelp("bring those back first, or remove them: \"failoverd host remove NAME\"")
	case left.Voters() < 3:
		r.addNote("Until there are three watchers again, a failover needs all that are left.")
	}
	if host.Name == r.cluster.ID() {
		r.addStep("hand the leadership to another watcher", func(ctx context.Context) (string, error) {
			return "another watcher takes the leadership", r.voters.Transfer(ctx, "")
		})
	}
	return true, nil
}

// revokeTimeout limits the last step of a host's removal, the revocation. That step goes on even if it revokes the caller's certificate.
const revokeTimeout = 10 * time.Second

// planRevocation adds the last step: revoke the host's certificates and, if token is not nil, create a token for its replacement. hosts
// lists all known hosts, so that others of the same name keep their certificates.
func (r *hostRemoval) planRevocation(hosts hostList, token *api.TokenRequest) {
	host := r.reply.Host
	var revocations []journal.Revocation
	var texts []string
	if host.Removed.IsZero() {
		revocations = hostRevocations(host, hosts, r.clock.Now())
		var owners []string
		for _, one := range revocations {
			owners = append(owners, one.Owner())
		}
		texts = append(texts, "revoke its tokens, and the certificates of "+strings.Join(owners, ", "))
	}
	if token != nil {
		texts = append(texts, "create a token for the next "+host.Name+", as "+journal.JoinRoles(token.Roles, " and "))
	}
	if own := r.by.Credential(); own != nil && slices.ContainsFunc(revocations, func(v journal.Revocation) bool { return v.Covers(*own) }) {
		r.addNote("This revokes the certificate that you use now. Commands go on working on the other watchers.")
	}
	r.reply.Steps = append(r.reply.Steps, texts...)
	r.steps = append(r.steps, func(ctx context.Context) (string, error) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), revokeTimeout)
		defer cancel()
		if err := r.revokeAccess(ctx, revocations); err != nil || token == nil {
			return "", err
		}
		by := r.by
		if !r.IsTrusted(by.Credential()) { // a token ends with the certificate of its creator
			by.Identity = pki.Identity{}
		}
		info, err := r.createToken(ctx, by, *token, replacedHost(r.watcher.State(), token.Product, host.Name))
		r.reply.Token = &info
		return "", err
	})
}

// revokeAccess revokes the host's certificates and tokens, and records the host as removed.
func (r *hostRemoval) revokeAccess(ctx context.Context, revocations []journal.Revocation) error {
	r.hostsMu.Lock()
	defer r.hostsMu.Unlock()
	host := r.reply.Host
	for _, one := range revocations {
		if err := r.checkRevocationSafe(one); err != nil {
			return err
		}
		if err := r.runner.Commit(ctx, r.by, journal.Command{Revoke: &one}); err != nil {
			return err
		}
	}
	for _, token := range r.watcher.State().Tokens {
		replaces := token.Host == nil && token.Replaces != nil && token.Replaces.Name == host.Name &&
			(token.Product == "" || slices.Contains(host.Products, token.Product))
		if replaces || token.Host != nil && host.SameMachine(hostOfToken(token)) {
			if err := r.RevokeToken(ctx, r.by, token.ID()); err != nil {
				return err
			}
		}
	}
	if !host.Removed.IsZero() {
		return nil
	}
	host.Removed = r.clock.Now().UTC()
	return r.runner.Commit(ctx, r.by, journal.Command{Host: &host})
}
