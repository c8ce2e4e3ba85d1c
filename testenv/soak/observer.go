package soak

import (
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
)

// clock is how times are written.
const clock = "15:04:05.000"

// counters are the numbers in a text. A status that differs only in them is not noted again.
var counters = regexp.MustCompile(`\b[0-9][0-9.ms]*`)

// observer keeps asking for the status, and notes what it said.
type observer struct {
	ground ground
	client *api.Client

	mu     sync.Mutex
	latest api.Product
	claims claims
	lines  strings.Builder
	// live gets the lines too, unless it is nil.
	live io.Writer
}

func (o *observer) observe(ctx context.Context) {
	for testenv.Pause(ctx, 400*time.Millisecond) == nil {
		o.look(ctx)
	}
}

// status is the product as the leader sees it.
func (o *observer) status(ctx context.Context) (api.Product, error) {
	status, err := o.client.Status(ctx, false)
	if err != nil {
		return api.Product{}, err
	}
	if len(status.Products) == 0 {
		return api.Product{}, errors.New("the watchers have no product")
	}
	return status.Products[0], nil
}

func (o *observer) look(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	p, err := o.status(ctx)
	o.mu.Lock()
	defer o.mu.Unlock()
	c := claim{text: "no answer"}
	switch {
	case err == nil:
		o.latest, c = p, claimOf(p)
	case o.ground.quorumLost():
		c.alarmed, c.text = true, "no answer, and most watchers are down"
	}
	c.at = time.Now()
	if n := len(o.claims); n == 0 || counters.ReplaceAllString(o.claims[n-1].text, "") != counters.ReplaceAllString(c.text, "") {
		o.claims = append(o.claims, c)
		o.write("  " + c.text)
	}
}

func claimOf(p api.Product) claim {
	c := claim{protected: p.Protected, ready: p.NoFailover == "" && p.Open == nil, noFailover: p.NoFailover, alarmed: alarmed(p),
		needsYou: needsYou(p), text: describe(p)}
	if whole(p) {
		c.atWork = len(p.Servers)
	}
	if i := slices.IndexFunc(p.Readiness, func(one promote.Rehearsal) bool { return one.Answer == topology.No }); i >= 0 && !c.ready {
		c.obstacle = p.Readiness[i].Obstacle
	}
	for _, s := range p.Servers {
		for _, u := range s.Unmet {
			c.unmet = append(c.unmet, unmet{s.Name, u.Requirement})
		}
		if doubted(s) {
			c.doubt = s.Name + " was doubted"
		}
	}
	return c
}

// whole says that all servers are at work with the same data, and that no person holds failoverd back.
func whole(p api.Product) bool {
	astray := slices.ContainsFunc(p.Servers, func(s api.Server) bool { return !s.Up || s.Standing != topology.In || doubted(s) })
	braked := slices.ContainsFunc(p.Readiness, func(one promote.Rehearsal) bool { return one.Obstacle == promote.ObstacleBrake })
	heldBack := braked || p.Pause != nil || p.Mode != topology.Auto
	differs := slices.ContainsFunc(verdicts(p), func(v topology.Verdict) bool { return v.Rule == topology.RuleMasterDiffers })
	sound := !astray && !differs && p.Protected
	return sound && !heldBack && p.Open == nil
}

// needsYou returns the problem and the task for which status asks for a person, or nothing.
func needsYou(p api.Product) string {
	if p.Summary == nil || p.Level() != summary.NeedsYou {
		return ""
	}
	for _, problem := range p.Problems() {
		if problem.Level == summary.NeedsYou {
			return fmt.Sprintf("%s: %s %s", problem.Kind, problem.Text, p.Summary.Do.Text)
		}
	}
	return p.Summary.Do.Text
}

// alarmed says whether status has a verdict for which a person is paged.
func alarmed(p api.Product) bool {
	return slices.ContainsFunc(verdicts(p), func(v topology.Verdict) bool { return v.Row().Severity == topology.Critical })
}

func doubted(s api.Server) bool { return s.Doubt != nil }

func verdicts(p api.Product) []topology.Verdict {
	return append([]topology.Verdict{p.Verdict}, p.Also...)
}

// describe has everything that a claim is made of.
func describe(p api.Product) string {
	var b strings.Builder
	for _, s := range p.Servers {
		fmt.Fprintf(&b, "%s=%s", s.Name, s.Seat)
		if s.Standing != topology.In {
			fmt.Fprintf(&b, ",%s", s.Standing)
		}
		if s.Acker {
			b.WriteString(",acks")
		}
		if doubted(s) {
			b.WriteString(",doubted")
		}
		if s.Relaxed != "" {
			b.WriteString(",relaxed")
		}
		for _, u := range s.Unmet {
			fmt.Fprintf(&b, ",!%s", u.Requirement)
		}
		b.WriteString(" ")
	}
	for _, v := range verdicts(p) {
		fmt.Fprintf(&b, "| %s: %s ", v.Rule, v.Why)
	}
	if !p.Protected {
		fmt.Fprintf(&b, "| unprotected: %s ", p.ProtectedWhy)
	}
	if p.NoFailover != "" {
		fmt.Fprintf(&b, "| no failover: %s ", p.NoFailover)
	}
	if p.Open != nil {
		fmt.Fprintf(&b, "| plan: %s ", p.Open.Plan.Kind)
	}
	if p.Waiting != "" {
		fmt.Fprintf(&b, "| waiting: %s ", p.Waiting)
	}
	if whole(p) {
		b.WriteString("| whole ")
	}
	if why := needsYou(p); why != "" {
		fmt.Fprintf(&b, "| NEEDS YOU: %s", why)
	}
	return oneLine(b.String())
}

func (o *observer) notef(format string, args ...any) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.write(strings.TrimSpace(fmt.Sprintf(format, args...)))
}

// write adds a line to the timeline. The caller holds mu.
func (o *observer) write(text string) {
	line := time.Now().Format(clock) + " " + text + "\n"
	o.lines.WriteString(line)
	if o.live != nil {
		_, _ = io.WriteString(o.live, line) // a round with a finding keeps all lines
	}
}

func (o *observer) timeline() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.lines.String()
}

func (o *observer) said() claims {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clip(o.claims)
}

// product is the latest answer.
func (o *observer) product() api.Product {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.latest
}

func (o *observer) servers(fits func(api.Server) bool) (out []*testenv.Server) {
	for _, s := range o.product().Servers {
		if fits(s) {
			out = append(out, o.ground.server(s.Name))
		}
	}
	return out
}

// inSeat is the first server in a seat, nil when there is none.
func (o *observer) inSeat(seat string) *testenv.Server {
	if all := o.servers(func(s api.Server) bool { return string(s.Seat) == seat }); len(all) > 0 {
		return all[0]
	}
	return nil
}

func (o *observer) listed(name string) bool {
	return o.servers(func(s api.Server) bool { return s.Name == name }) != nil
}

func (o *observer) inMaintenance(name string) bool {
	return o.servers(func(s api.Server) bool { return s.Name == name && s.Standing == topology.Maintenance }) != nil
}

// trusted are the replicas that status shows in rotation and without doubt.
func (o *observer) trusted() []*testenv.Server {
	return o.servers(func(s api.Server) bool { return s.Seat != topology.Master && s.Standing == topology.In && !doubted(s) })
}
