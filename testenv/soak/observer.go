package soak

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/stage"
)

// clock is how times are written.
const clock = "15:04:05.000"

// counters are the numbers in a text. A status that differs only in them is not noted again.
var counters = regexp.MustCompile(`\b[0-9][0-9.ms]*`)

// observer keeps asking for the status, and notes what it said.
type observer struct {
	stage *stage.Stage
	// storesNothing is the watcher whose disk is full, nil for none.
	storesNothing atomic.Pointer[stage.Watcher]

	mu     sync.Mutex
	latest api.Product
	claims claims
	lines  strings.Builder
}

func (o *observer) observe(ctx context.Context) {
	for testenv.Pause(ctx, 300*time.Millisecond) == nil {
		o.look(ctx)
	}
}

func (o *observer) look(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	p, err := o.stage.Status(ctx)
	o.mu.Lock()
	defer o.mu.Unlock()
	c := claim{at: time.Now(), text: "no answer"}
	if err != nil && o.quorumLost() {
		c.alarmed, c.text = true, "no answer, and most watchers are down"
	}
	if err == nil {
		o.latest = p
		c.protected, c.ready, c.alarmed, c.text = p.Protected, p.NoFailover == "" && p.Open == nil, alarmed(p), describe(p)
		for _, s := range p.Servers {
			for _, u := range s.Unmet {
				c.unmet = append(c.unmet, unmet{s.Name, u.Requirement})
			}
		}
	}
	if n := len(o.claims); n == 0 || counters.ReplaceAllString(o.claims[n-1].text, "") != counters.ReplaceAllString(c.text, "") {
		o.claims = append(o.claims, c)
		fmt.Fprintf(&o.lines, "%s   %s\n", c.at.Format(clock), c.text)
	}
}

func (o *observer) quorumLost() bool {
	running := 0
	for _, w := range o.stage.Watchers {
		if w.Running() && w != o.storesNothing.Load() {
			running++
		}
	}
	return running <= len(o.stage.Watchers)/2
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
		fmt.Fprintf(&b, "| waiting: %s", p.Waiting)
	}
	return strings.Join(strings.Fields(b.String()), " ")
}

func (o *observer) notef(format string, args ...any) {
	o.mu.Lock()
	defer o.mu.Unlock()
	fmt.Fprintln(&o.lines, time.Now().Format(clock), strings.TrimSpace(fmt.Sprintf(format, args...)))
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
			out = append(out, o.stage.Chain.Server(s.Name))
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
