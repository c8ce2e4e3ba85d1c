package soak

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/testenv"
)

// variables are MySQL's, by name.
type variables map[string]string

func (v variables) lines() (lines []string) {
	for _, name := range slices.Sorted(maps.Keys(v)) {
		lines = append(lines, name+"="+v[name])
	}
	return lines
}

// wanted is the configuration that the DBA means.
type wanted struct {
	// myCnf is what the site's tool writes, and settings what "failoverd settings" has changed. That wins.
	myCnf, settings variables
}

const expiry = "binlog_expire_logs_seconds"

func firstWanted() wanted {
	return wanted{settings: variables{}, myCnf: variables{"max_connections": "300", "default_time_zone": "+00:00", expiry: seconds(7 * day)}}
}

func seconds(d time.Duration) string { return fmt.Sprint(int(d.Seconds())) }

func (g *hostsGround) meant() (lines []string, binding bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Concat(g.want.myCnf.lines(), g.want.settings.lines()), true
}

// ofHosts are lines of my.cnf that change no answer. A small server starts in half the time, and a round has a dozen starts.
var ofHosts = slices.Concat([]string{"[mysqld]", "bind_address=0.0.0.0", "slow_query_log=ON"}, strings.Fields(testenv.Trimmed),
	testenv.RecordSessions)

func (g *hostsGround) myCnfOf(m *machine) string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return strings.Join(slices.Concat(ofHosts, []string{"server_id=" + strings.TrimPrefix(m.Name, "db")}, g.want.myCnf.lines()), "\n")
}

// behind says that a rollout has missed the host.
func (g *hostsGround) behind(m *machine) bool {
	want := g.myCnfOf(m)
	g.mu.Lock()
	defer g.mu.Unlock()
	return m.myCnf != want
}

// converge is a run of the site's tool at one host.
func (r *round) converge(ctx context.Context, m *machine) error {
	if err := r.writeMyCnf(ctx, m); err != nil {
		return err
	}
	return r.restartForMyCnf(ctx, m)
}

// writeMyCnf writes the vendor's file anew, as Ansible does.
func (r *round) writeMyCnf(ctx context.Context, m *machine) error {
	text := r.hosts.myCnfOf(m)
	if err := r.typeAt(ctx, m.Host, "cp -n $OPTIONS ~/vendor.cnf; cat ~/vendor.cnf - >$OPTIONS <<'END'\n"+text+"\nEND"); err != nil {
		return err
	}
	r.hosts.mu.Lock()
	defer r.hosts.mu.Unlock()
	m.written = text
	return nil
}

func (r *round) restartForMyCnf(ctx context.Context, m *machine) error {
	if err := r.typeAt(ctx, m.Host, "systemctl restart $UNIT"); err != nil {
		return err
	}
	r.hosts.mu.Lock()
	defer r.hosts.mu.Unlock()
	m.myCnf = m.written
	return nil
}

// changeMyCnf writes new values at all hosts that can be reached, and returns those.
func (r *round) changeMyCnf(ctx context.Context) ([]*machine, error) {
	g := r.hosts
	n := g.nextChange()
	g.mu.Lock()
	maps.Copy(g.want.myCnf, variables{"default_time_zone": fmt.Sprintf("+%02d:%02d", n%12, n%60), "group_concat_max_len": fmt.Sprint(2000 + n),
		"sql_mode": []string{"STRICT_TRANS_TABLES", "TRADITIONAL,PIPES_AS_CONCAT", "ONLY_FULL_GROUP_BY"}[n%3]})
	g.mu.Unlock()
	reached := g.present()
	return reached, each(reached, func(m *machine) error { return r.writeMyCnf(ctx, m) })
}

// rollOutInTurn restarts one server after the other, and does not ask failoverd whether it may go on.
func (r *round) rollOutInTurn(ctx context.Context, last *testenv.Server) error {
	reached, err := r.changeMyCnf(ctx)
	first := slices.IndexFunc(reached, func(m *machine) bool { return m.mysql == last }) + 1
	for _, m := range slices.Concat(reached[first:], reached[:first]) {
		err = errors.Join(err, testenv.Pause(ctx, 2*time.Second), r.restartForMyCnf(ctx, m))
	}
	return err
}

func (r *round) rollOutAtOnce(ctx context.Context, _ *testenv.Server) error {
	reached, err := r.changeMyCnf(ctx)
	return errors.Join(err, each(reached, func(m *machine) error { return r.restartForMyCnf(ctx, m) }))
}

func (r *round) setOnline(ctx context.Context, _ *testenv.Server) error {
	n := r.hosts.nextChange()
	return r.set(ctx, variables{"max_connections": fmt.Sprint(400 + n), "div_precision_increment": fmt.Sprint(5 + n%20),
		expiry: seconds(30*day + time.Duration(n)*time.Hour)})
}

func (r *round) setByRestart(ctx context.Context, _ *testenv.Server) error {
	return r.set(ctx, variables{"innodb_ft_min_token_size": fmt.Sprint(4 + r.hosts.nextChange()%10)})
}

func (r *round) set(ctx context.Context, values variables) error {
	return r.changeSettings(ctx, strings.Join(values.lines(), " "), func(settings variables) { maps.Copy(settings, values) })
}

func (r *round) resetSetting(ctx context.Context, _ *testenv.Server) error {
	return r.changeSettings(ctx, "--reset max_connections", func(settings variables) { delete(settings, "max_connections") })
}

// changeSettings runs the command after the earlier ones, so that it is known which value is meant in the end.
func (r *round) changeSettings(ctx context.Context, arguments string, change func(variables)) error {
	g := r.hosts
	command := r.insistOn("settings shop --yes "+arguments, func() {
		r.checkLogsKept(context.WithoutCancel(ctx))
		g.mu.Lock()
		change(g.want.settings)
		g.mu.Unlock()
		r.noteLogs(context.WithoutCancel(ctx), g.machines...)
	})
	r.lastSetting = r.meanwhile("the change of settings", after(r.lastSetting), command)
	return watch(ctx, r.lastSetting)
}
