package soak

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/hosts"
)

// HostsUnavailable says why this machine cannot run Hosts, or is nil.
func HostsUnavailable(ctx context.Context) error { return hosts.Unavailable(ctx) }

// hostsGround is three or four database hosts and a web server, under systemd.
type hostsGround struct {
	site     *hosts.Site
	deb      string
	machines []*machine
	web      *hosts.Host
	// proxy reaches the master as the application does.
	proxy *sql.DB
	// drifted says that the replicas are still as the site came with them.
	drifted bool
	// changes numbers the DBA's changes, so that each brings a new value.
	changes int
	// safe is the DBA's file with the keys of the backups. It is on none of the hosts.
	safe string
	// problems are those that status listed at the last round's end.
	problems summary.Problems

	// mu guards what follows, and the machines' state.
	mu   sync.Mutex
	want wanted
}

// machine is a database host.
type machine struct {
	*hosts.Host
	mysql *testenv.Server
	// away says that the host is lost, or that somebody is replacing it. Nobody else touches it.
	away bool
	// written is the site's part of its my.cnf, and myCnf what its mysqld was last restarted for.
	written, myCnf string
	// oldest is the binary log that must still be there.
	oldest keptLog
}

func (g *hostsGround) machine(name string) *machine {
	return g.machines[slices.IndexFunc(g.machines, func(m *machine) bool { return m.Name == name })]
}

// dumpHost is the last one. Its seat never changes.
func (g *hostsGround) dumpHost() *machine { return g.machines[len(g.machines)-1] }

// watcherHosts are the first three.
func (g *hostsGround) watcherHosts() []*machine { return g.machines[:3] }

// present returns the hosts that are not away.
func (g *hostsGround) present() []*machine {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(g.machines), func(m *machine) bool { return m.away })
}

func (g *hostsGround) setAway(m *machine, away bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	m.away = away
}

// nextChange returns a number that no earlier change has had.
func (g *hostsGround) nextChange() int {
	g.changes++
	return g.changes
}

// typeAt runs a script as root on a host.
func (r *round) typeAt(ctx context.Context, h *hosts.Host, script string) error {
	ctx, cancel := context.WithTimeout(ctx, event.limit())
	defer cancel()
	return r.act(func() error {
		out, err := h.Command(ctx, r.hosts.site.Assignments()+script).CombinedOutput()
		r.notePrinted(fmt.Sprintf("%s# %.200s", h.Name, oneLine(script)), string(out))
		if err != nil {
			return fmt.Errorf("%s: %w: %s", h.Name, err, out)
		}
		return nil
	})
}

func (g *hostsGround) server(name string) *testenv.Server { return g.machine(name).mysql }

func (g *hostsGround) writer(ctx context.Context) (*testenv.Server, error) {
	ctx, cancel := context.WithTimeout(ctx, hasty)
	defer cancel()
	var name string
	if err := g.proxy.QueryRowContext(ctx, "SELECT @@hostname").Scan(&name); err != nil {
		return nil, fmt.Errorf("the proxy: %w", err)
	}
	return g.server(name), nil
}

func (g *hostsGround) dial() testenv.DialFunc {
	return func(ctx context.Context, _, addr string) (net.Conn, error) {
		return g.site.Subnet.Dial(ctx, g.web.Name, addr)
	}
}

func (g *hostsGround) quorumLost() bool {
	running := slices.DeleteFunc(slices.Clone(g.watcherHosts()), func(m *machine) bool { return m.Process("failoverd-watcher") == 0 })
	return len(running) < 2
}

func (g *hostsGround) freezeAllBut(spared *testenv.Server) (thaw func()) {
	var frozen []int
	for _, m := range g.machines {
		if pid := m.Process(g.site.Platform.Unit); m.mysql != spared && pid != 0 {
			_ = syscall.Kill(pid, syscall.SIGSTOP) // it may have ended
			frozen = append(frozen, pid)
		}
	}
	time.Sleep(50 * time.Millisecond) // until the kernel has stopped each thread
	return func() {
		for _, pid := range frozen {
			_ = syscall.Kill(pid, syscall.SIGCONT)
		}
	}
}

// lostFor is how long a host stays off that has lost its power.
const lostFor = 20 * time.Second

func (g *hostsGround) loseHost(ctx context.Context, r *round, s *testenv.Server) (time.Time, error) {
	g.setAway(g.machine(s.Name), true)
	return r.cutPower(ctx, g.machine(s.Name), lostFor)
}

// begin lets the days between two rounds pass. The first round of a drifted chain begins when the drift is known, and not yet mended.
func (g *hostsGround) begin(ctx context.Context, r *round) bool {
	if g.drifted {
		g.drifted = false
		r.excuseDoubts()
		if compared := r.compare(ctx); len(compared) < len(g.machines)-1 {
			r.findf(chainHeals, "the site has entered, and only these replicas can be compared: %v", compared)
			return false
		}
	} else if !r.beginHealthy(ctx) {
		return false
	}
	if err := r.ageLogs(ctx); err != nil {
		r.skip("the ageing of logs", err)
	}
	return true
}

// revive starts a MySQL that was left stopped, and brings my.cnf to the hosts that a rollout has missed.
func (g *hostsGround) revive(ctx context.Context, r *round) (failed error) {
	for _, m := range g.present() {
		switch {
		case g.behind(m):
			failed = errors.Join(failed, r.converge(ctx, m))
		case m.Process(g.site.Platform.Unit) == 0 && r.unfinished.Load() == 0:
			failed = errors.Join(failed, r.typeAt(ctx, m.Host, "systemctl start $UNIT"))
		}
	}
	return failed
}

func (g *hostsGround) complete(_ context.Context, r *round) error {
	p := r.product()
	if len(p.Servers) != len(g.machines) {
		return fmt.Errorf("the chain has %d of %d servers", len(p.Servers), len(g.machines))
	}
	if p.Rolling != nil && p.Rolling.State == promote.RollingRunning {
		return errors.New("a rolling restart runs")
	}
	return nil
}

func (g *hostsGround) judge(ctx context.Context, r *round, moment time.Time) {
	r.checkLogsKept(ctx)
	r.checkKeptBackups(ctx, moment)
	r.checkSecrets(ctx)
	r.keepKeysIfAsked(ctx)
	r.drillIfAsked(ctx)
	r.checkOldProblems(ctx)
	said := r.said()
	r.find(failoverPossible, judgeReadiness(said, r.began, len(g.machines)))
	r.find(doubtHasCause, judgeDoubts(said, r.began, r.mayDoubt))
	r.find(alarmHasCause, judgeAlarms(said, r.began, r.actions()))
	r.Usage = g.usage()
}

// checkOldProblems finds the problems that have outlasted two mendings. Many tell of the last minute, and so outlast one.
func (r *round) checkOldProblems(ctx context.Context) {
	r.look(ctx)
	now := r.product().Problems()
	for _, p := range now {
		r.notef("left after the round: %s: %s %s", p.Kind, p.Text, p.Detail)
		same := func(old summary.Problem) bool {
			return old.Kind == p.Kind && old.Subject == p.Subject && old.Since.Equal(p.Since)
		}
		if slices.ContainsFunc(r.hosts.problems, same) {
			r.findf(problemsPass, "everything is mended, and a problem stays: %s: %s %s %s", p.Kind, p.Text, p.Detail, p.Remedy.Text)
		}
	}
	r.hosts.problems = now
}

func (g *hostsGround) keep(ctx context.Context, _ *round, dir string) error {
	journal, _ := g.web.Run(ctx, "journalctl --no-pager --output short-precise") // its complaint is evidence too
	return errors.Join(writeFiles(dir, map[string]string{"web.journal": journal}), g.site.SaveJournals(ctx, dir))
}

func (g *hostsGround) close() error {
	for _, m := range g.machines {
		m.mysql.DB().Close()
	}
	return g.site.Close()
}
