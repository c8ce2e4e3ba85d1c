package hosts

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// releaseTimeout is how long one request waits for the plan that ends a server's replication.
const releaseTimeout = 10 * time.Second

// planServerRemoval adds the steps that take the host's MySQL server out of a product.
func (r *hostRemoval) planServerRemoval(ctx context.Context, product string) error {
	if open := r.watcher.State().Products[product].Open; open != nil && !r.ask.DryRun {
		r.addStep("wait for the open plan of "+product, func(context.Context) (string, error) { return console.Progress(*open), nil })
		return nil
	}
	live, err := r.watcher.Live(ctx, product, true)
	if err != nil {
		return requests.InternalError(err)
	}
	c, name := live.Case, r.reply.Host.Name
	removal, p := promote.Removal{Server: name, Replaced: r.ask.Replace}, c.Assess()
	if err := checkServerRemovable(c, removal); err != nil {
		return err
	}
	if _, semiSync := removal.Sessions(c); semiSync && !p.Alive(name) {
		r.addStep(fmt.Sprintf("end the session of %s at its source, and see that it stays away", name),
			func(ctx context.Context) (string, error) {
				return r.stopReplication(ctx, product, removal, removal.ForDismissal)
			})
	}
	for _, request := range removal.Requests(c) {
		r.addRequestStep(request)
	}
	if !p.Alive(name) {
		r.addNote("%s does not answer. By going on you say that its mysqld has stopped, or has restarted since.", name)
	}
	r.addStep("end the replication of "+name, func(ctx context.Context) (string, error) {
		return r.stopReplication(ctx, product, removal, removal.ForRelease)
	})
	if r.ask.Replace {
		return nil
	}
	r.addStep(fmt.Sprintf("take %s out of the inventory of %s", name, product), func(ctx context.Context) (string, error) {
		return "", r.products.EditChain(ctx, r.by, product, func(now topology.Chain) topology.Chain { return chainWithout(now, name) })
	})
	if server, _ := c.Chain.Server(name); server.Seat == topology.Dump {
		r.addNote("%s gets no backups until another dump server enrolls.", product)
	}
	return nil
}

// checkServerRemovable returns why the chain cannot do without the server now, or nil.
func checkServerRemovable(c topology.Case, removal promote.Removal) error {
	p, chain, name := c.Assess(), c.Chain, removal.Server
	switch master := chain.Master(); {
	case !p.Up(master):
		return api.Errorf(api.Stale, "master %s of %s does not answer (%s), and writes may be at %s alone", master, chain.Product,
			p.Contacts(master), name).WithHelp("the chain needs a master first: \"failoverd status %s\" says what it waits for", chain.Product)
	case name == master:
		return api.Errorf(api.Refused, "%s is the master of %s", name, chain.Product).
			WithHelp("hand over first: %s", promote.Request{Verb: promote.VerbSwitchover}.Advice(c, nil))
	}
	needed := removal.Requests(c)
	if !removal.Replaced {
		after := chainWithout(chain, name)
		if len(needed) > 0 && needed[0].Verb == promote.VerbMakeCandidate {
			after.Servers[placeOf(after, needed[0].Server)].Seat = topology.Candidate
		}
		if err := after.Validate(); err != nil {
			return api.Errorf(api.Refused, "%s cannot do without %s: %v", chain.Product, name, err).
				WithHelp("enroll another server first; or let another host take its place: \"failoverd token create --replace %s\"", name)
		}
	}
	if len(needed) == 0 {
		return nil
	}
	if _, err := needed[0].Plan(c, "", ""); err != nil {
		return asRetryable(requests.AsError(err).WithHelp("%s", needed[0].Alternative(c, nil)))
	}
	return nil
}

// asRetryable converts a Refused error to a retryable Stale error, because a planner's refusal depends on the servers' momentary state.
func asRetryable(err error) error {
	refusal, is := errors.AsType[*api.Error](err)
	if !is || refusal.Code != api.Refused {
		return err
	}
	return &api.Error{Code: api.Stale, Message: "not possible now", Reasons: refusal.Reasons, Help: refusal.Help}
}

// chainWithout returns a copy of the chain without the named server.
func chainWithout(chain topology.Chain, name string) topology.Chain {
	chain.Servers = slices.DeleteFunc(slices.Clone(chain.Servers), func(s topology.Server) bool { return s.Name == name })
	return chain
}

// addRequestStep adds a removal step that runs an operator request, such as taking the server out of rotation.
func (r *hostRemoval) addRequestStep(request promote.Request) {
	text := fmt.Sprintf(map[promote.Verb]string{
		promote.VerbMakeCandidate: "make %s the candidate of %s",
		promote.VerbMaintenance:   "take %s out of rotation in %s",
		promote.VerbMarkDead:      "declare %s dead, so that no failover of %s waits for it",
	}[request.Verb], request.Server, request.Product)
	r.addStep(text, func(ctx context.Context) (string, error) {
		_, err := r.runner.Run(ctx, r.by, request.Product, requests.Plan{Request: request, Make: func(c topology.Case) (*promote.Plan, error) {
			return request.Plan(c, r.by.Actor, "the host "+r.reply.Host.Name+" is removed")
		}})
		return text, asRetryable(err)
	})
}

// stopReplication runs a plan that stops the removed server's replication, then checks that it no longer acknowledges commits. plan makes
// the plan from the chain's state and the actor's name. If waits is not empty, it says what is unfinished, and the caller must retry.
func (r *hostRemoval) stopReplication(ctx context.Context, product string, removal promote.Removal,
	plan func(topology.Case, string) (*promote.Plan, error)) (waits string, err error) {
	started, err := r.runner.Run(ctx, r.by, product,
		requests.Plan{Make: func(c topology.Case) (*promote.Plan, error) { return plan(c, r.by.Actor) }})
	if err != nil {
		return "", asRetryable(requests.AsError(err))
	}
	waiting, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()
	end, err := r.runner.AwaitPlanResult(waiting, started.Plan.ID)
	if err != nil || end.Result != journal.ResultDone {
		return "the replication of " + removal.Server + " ends", nil
	}
	live, err := r.watcher.Live(ctx, product, true)
	if err != nil {
		return "", requests.InternalError(err)
	}
	sources, semiSync := removal.Sessions(live.Case)
	if semiSync {
		return "", api.Errorf(api.Refused, "%s still runs, and offers acknowledgements to %s", removal.Server, strings.Join(sources, ", ")).
			WithHelp("stop or restart MySQL there, and give the same command again")
	}
	if len(sources) > 0 {
		r.addNote("%s still replicates from %s, and the watchers cannot stop it.", removal.Server, strings.Join(sources, ", "))
	}
	for _, phase := range end.Phases {
		if phase.Failed {
			r.addNote("The step %q has failed: %s.", phase.Step, phase.Text)
		}
	}
	return "", nil
}
