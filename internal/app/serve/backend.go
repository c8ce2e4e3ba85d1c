package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/app"
	"github.com/failoverd/failoverd/internal/cluster"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/host/cause"
	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/mysql/doctor"
	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/publish"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/watcher"
)

// backend adapts a running watcher and its Raft node to the interfaces that the packages control and api/server declare.
type backend struct {
	*watcher.Watcher
	cfg     config.Config
	node    *cluster.Node
	peers   *peerClient
	service *Service
}

// ID returns this watcher's ID.
func (b *backend) ID() string { return b.cfg.ID }

// IsLeader reports whether this watcher is the Raft leader.
func (b *backend) IsLeader() bool { return b.node.IsLeader() }

// Confirm returns nil once a majority of the watchers has confirmed that this one is still the leader.
func (b *backend) Confirm(ctx context.Context) error { return toAPIError(b.node.VerifyLeader(ctx)) }

// Leader returns the leader's ID and the base URL of its API. Each is empty if it is unknown.
func (b *backend) Leader() (id, apiURL string) {
	id, _ = b.node.Leader()
	if id == "" {
		return "", ""
	}
	return id, b.peers.apiURL(id)
}

// Term returns the current Raft term.
func (b *backend) Term() uint64 { return b.node.Status().Term }

// Entries returns the number of entries ever written to the Raft log.
func (b *backend) Entries() uint64 { return b.node.Status().LastIndex }

// Watchers returns the members of the Raft cluster.
func (b *backend) Watchers() []api.Watcher {
	out := []api.Watcher{}
	for _, p := range b.node.Status().Peers {
		contact := int64(-1)
		if !p.LastContact.IsZero() {
			contact = time.Since(p.LastContact).Milliseconds()
		}
		out = append(out, api.Watcher{ID: p.ID, Raft: p.Addr, API: b.peers.apiURL(p.ID), Voter: p.Voter, Leader: p.Leader,
			LastContactMs: contact, Storage: b.storageOf(p)})
	}
	return out
}

// Live returns a product's current server facts and health verdict. On a watcher that does not lead, the verdict is "not-leading". If look
// is true, it probes the servers first.
func (b *backend) Live(ctx context.Context, product string, look bool) (requests.Live, error) {
	c, err := b.Case(ctx, product, look)
	if err != nil {
		return requests.Live{}, fmt.Errorf("%w: %w", api.ErrNotFound, err)
	}
	status, thinks := b.Controller(product)
	if !thinks {
		return requests.Live{Case: c, Verdict: topology.Verdict{Rule: "not-leading", Action: topology.None,
			Why: "this watcher does not lead and has only its own view"}}, nil
	}
	live := requests.Live{Case: c, Verdict: status.Verdict, Would: status.Would, Waiting: status.Waiting,
		Underway: status.Underway, Failing: status.Failing, At: status.At}
	assessment := c.Assess()
	if look {
		live.Verdict = assessment.Judge()
	}
	live.Verdict = assessment.Headline(live.Verdict, live.Waiting)
	return live, nil
}

// Views returns this watcher's own probe results for one product's servers. If look is true, it probes them again first.
func (b *backend) Views(ctx context.Context, product string, look bool) (topology.View, error) {
	if !b.Has(product) {
		return topology.View{}, fmt.Errorf("%w: product %q", api.ErrNotFound, product)
	}
	return b.View(ctx, product, look), nil
}

// Propose commits a command to the journal through Raft. If the command starts a plan, a multi-step operation such as a failover, it
// returns the plan's ID, and otherwise 0.
func (b *backend) Propose(ctx context.Context, c journal.Command) (plan uint64, err error) {
	plan, err = b.Watcher.Propose(ctx, c)
	return plan, toAPIError(err)
}

// Join adds a watcher to the Raft cluster as a voter, or changes its Raft address.
func (b *backend) Join(ctx context.Context, id, raft string) error {
	return toAPIError(b.node.Join(ctx, id, raft))
}

// Remove removes a watcher from the Raft cluster.
func (b *backend) Remove(ctx context.Context, id string) error {
	return toAPIError(b.node.Remove(ctx, id))
}

// Transfer hands the leadership to the named watcher, or to any other if to is empty.
func (b *backend) Transfer(ctx context.Context, to string) error {
	return toAPIError(b.node.Transfer(ctx, to))
}

// Stores returns the status of each object store that the config is published to: version, lag and error. The primary store is first.
func (b *backend) Stores() []api.ConfigStore {
	var out []api.ConfigStore
	for _, s := range b.Watcher.Stores() {
		store := api.ConfigStore{Name: cmp.Or(s.Name, config.FirstStore), Version: s.Version}
		if !s.Behind.IsZero() {
			store.BehindMs = time.Since(s.Behind).Milliseconds()
		}
		if s.Err != nil {
			store.Error, store.Unavailable, store.FailingSince = s.Err.Error(), s.Unavailable(), s.Failing.UTC().Truncate(time.Second)
		}
		out = append(out, store)
	}
	return out
}

// Versions lists up to n versions of the published config, the newest first.
func (b *backend) Versions(ctx context.Context, n int) (versions []publish.Version, err error) {
	err = b.service.stores.withFirstReachable(func(store object.Store, _ string) error {
		versions, err = publish.ListVersions(ctx, store, b.State().Head.Version, n)
		return err
	})
	return versions, err
}

// Version reads one version of the published config and verifies its signature.
func (b *backend) Version(ctx context.Context, number uint64) (head *publish.Head, err error) {
	err = b.service.stores.withFirstReachable(func(store object.Store, _ string) error {
		head, err = publish.ReadVersion(ctx, store, b.service.trust, number)
		return err
	})
	return head, err
}

// Ready returns nil if this watcher's Raft node is healthy and knows a leader.
func (b *backend) Ready() error {
	if err := b.node.Healthy(); err != nil {
		return err
	}
	if id, _ := b.node.Leader(); id == "" {
		return errors.New("no leader is known: a majority of the watchers must be up and see each other")
	}
	return nil
}

// Adopt discovers the replication chain of the server at addr. It returns the chain, named product, and the problems found. It saves
// nothing.
func (b *backend) Adopt(ctx context.Context, product, addr string) (topology.Chain, []api.Finding, error) {
	chain, found, err := doctor.Discover(ctx, addr, b.service.credentialsFor(product))
	if err != nil {
		return topology.Chain{}, nil, err
	}
	chain.Product, chain.Policy = product, topology.DefaultPolicy()
	return chain, app.ToAPIFindings(product, found), nil
}

// Examine checks a chain's servers against the requirements. It also returns the facts of each reachable server, by name.
func (b *backend) Examine(ctx context.Context, chain topology.Chain) ([]api.Finding, map[string]topology.Facts) {
	found, facts := doctor.InspectChain(ctx, chain, b.service.credentialsFor(chain.Product))
	return app.ToAPIFindings(chain.Product, found), facts
}

// toAPIError makes a Raft error also match the corresponding error of package api, and keeps its text. It returns other errors unchanged.
func toAPIError(err error) error {
	for _, same := range []struct{ cluster, api error }{
		{cluster.ErrNotLeader, api.ErrNotLeader},
		{cluster.ErrNoQuorum, api.ErrNoQuorum},
		{cluster.ErrUnknownOutcome, api.ErrUnknownOutcome},
		{cluster.ErrClosed, api.ErrNotLeader},
	} {
		if errors.Is(err, same.cluster) {
			return cause.WithText(errors.Join(same.api, err), err.Error())
		}
	}
	return err
}
