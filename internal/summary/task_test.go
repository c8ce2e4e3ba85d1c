package summary_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/test/rulecase"
	"github.com/failoverd/failoverd/internal/topology"
)

// requests returns every request with a dry run that a person could make of the product, and mode auto.
func (s *shop) requests() []promote.Request {
	all := []promote.Request{{Verb: promote.VerbModeAuto}, {Verb: promote.VerbSwitchover}, {Verb: promote.VerbFailover},
		{Verb: promote.VerbFailover, AcceptLoss: true}}
	for _, server := range s.chain().Servers {
		for _, verb := range []promote.Verb{promote.VerbFailover, promote.VerbSwitchover, promote.VerbMarkDead, promote.VerbRebuild,
			promote.VerbMakeCandidate, promote.VerbMaintenance, promote.VerbEndMaintenance} {
			all = append(all, promote.Request{Verb: verb, Server: server.Name})
			if verb == promote.VerbFailover || verb == promote.VerbRebuild {
				all = append(all, promote.Request{Verb: verb, Server: server.Name, AcceptLoss: true})
			}
		}
	}
	if site := s.chain().Site; site != nil {
		all = append(all, promote.Request{Verb: promote.VerbPeerRejoin}, promote.Request{Verb: promote.VerbPeerRejoin, AcceptLoss: true})
		for _, to := range []string{site.Name, topology.AnyPeer} {
			all = append(all, promote.Request{Verb: promote.VerbSwitchover, Site: to}, promote.Request{Verb: promote.VerbFailover, Site: to},
				promote.Request{Verb: promote.VerbFailover, Site: to, AcceptLoss: true})
		}
	}
	for _, r := range all {
		if r.AcceptDifferences = true; r.Verb == promote.VerbSwitchover {
			all = append(all, r)
		}
	}
	for i := range all {
		all[i].Product = "shop"
	}
	return all
}

var refusable = regexp.MustCompile(`failoverd (failover|switchover|peer rejoin|mode \S+ auto|` +
	`server (mark-dead|rebuild|make-candidate|maintenance))[^"]*`)

// assertAccepted runs every command in the text through the planners.
func (s *shop) assertAccepted(where, text string) {
	s.Helper()
	for _, line := range refusable.FindAllString(text, -1) {
		all := s.requests()
		i := slices.IndexFunc(all, func(r promote.Request) bool { return line == r.Command() || line == r.DryRun() })
		if assert.GreaterOrEqual(s, i, 0, "%s: %q cannot be typed as it stands", where, line) {
			_, err := all[i].Plan(s.now(), "ann", "advised")
			assert.NoError(s, err, "%s names %q", where, line)
		}
	}
}

func TestAdviceAndRefusalsNameOnlyAcceptedCommands(t *testing.T) {
	for _, name := range rulecase.Names(t) {
		for variant, change := range map[string]func(*topology.Chain){
			"as it is":     func(*topology.Chain) {},
			"observed":     func(c *topology.Chain) { c.Mode = topology.Observe },
			"paused":       func(c *topology.Chain) { c.Pause = &topology.Pause{Actor: "ann"} },
			"rebuild: ask": func(c *topology.Chain) { c.Policy.Rebuild = topology.RebuildAsk },
		} {
			s, where := newShop(t, name), name+", "+variant
			change(s.chain())
			seen, do := s.now().Assess(), s.summary().Do
			s.assertAccepted(where+": the summary", s.text())
			if do.Request != nil {
				assert.Contains(t, do.Text, do.Request.Line(), where)
			}
			if strings.Contains(do.Command, "--accept-data-loss") {
				assert.Contains(t, do.Command, "--dry-run", where)
			}
			for _, v := range append(seen.Alerts(), seen.Judge()) {
				_, why := s.chain().MayAct(seen.Now, v.Action)
				s.assertAccepted(where+": verdict "+string(v.Rule), v.Why+" "+v.Advice("shop")+" "+why)
			}
			if seen.Judge().Action == topology.Failover { // the brake's messages count on it
				s.assertAccepted(where+": the brake", "failoverd failover shop --reason TEXT")
			}
			if variant != "as it is" {
				continue
			}
			for _, r := range s.requests() {
				if _, err := r.Plan(s.now(), "ann", "asked"); err != nil {
					s.assertAccepted(where+": the refusal of "+r.Line(), err.Error()+" "+r.Alternative(s.now(), nil))
				}
			}
		}
	}
}

func TestDoctorsFixIsAdvisedOnlyForWhatItRepairs(t *testing.T) {
	assert.Contains(t, newShop(t, "durability-weak/relay-log-not-synced").summary().Do.Text, "doctor shop --fix")
	manual := newShop(t, "durability-weak/binary-log-leaves-a-database-out").summary().Do.Text
	assert.Contains(t, manual, "remove the filter")
	assert.NotContains(t, manual, "--fix")
}

// keep reduces the chain to the named servers, which all answer.
func (s *shop) keep(names ...string) {
	s.chain().Servers = slices.DeleteFunc(slices.Clone(s.chain().Servers),
		func(o topology.Server) bool { return !slices.Contains(names, o.Name) })
	s.seeAllWell()
}

func (s *shop) setStanding(name string, standing topology.Standing) {
	servers := slices.Clone(s.chain().Servers)
	servers[slices.IndexFunc(servers, func(o topology.Server) bool { return o.Name == name })].Standing = standing
	s.chain().Servers = servers
}

// loseMasterWith leaves b as the master, a dead, and c in the given standing, so that nothing acknowledges.
func (s *shop) loseMasterWith(standing topology.Standing) {
	s.keep("a", "b", "c")
	s.run(promote.ForSwitchover(s.now(), "b", "ann", "test"))
	s.setStanding("a", topology.Out)
	s.setStanding("c", standing)
	s.seeAllWell("a")
	s.facts("b").Source.Clients, s.facts("c").ReplicaSemiSync, s.facts("c").Link.IO = 0, false, topology.Off
	s.facts("c").Executed, s.facts("b").Purged = s.gtids("1-50"), s.gtids("1-80")
}

func TestTaskNamesTheCommandThatFixesTheProblem(t *testing.T) {
	with := func(change func(*summary.Situation)) func(*shop) { return func(s *shop) { s.change = change } }
	backups := func(report *wire.Report) func(*shop) {
		return with(func(in *summary.Situation) { in.Backups = summary.Backups{Report: report, Heard: true} })
	}
	against := func(obstacle promote.Obstacle, why string) promote.Readiness {
		return promote.Readiness{{Server: "a", Answer: no, Obstacle: obstacle, Why: why}}
	}
	for _, c := range []struct {
		fact, begins  string
		play          func(*shop)
		command, says string
	}{
		{"the only replica left was away while logs were purged", "", func(s *shop) { s.loseMasterWith(topology.Quarantined) },
			"failoverd server rebuild shop c --accept-data-loss --dry-run", `"failoverd server rebuild shop c --accept-data-loss --reason TEXT"`},
		{"the only replica left is in maintenance", "", func(s *shop) { s.loseMasterWith(topology.Maintenance) },
			"failoverd server maintenance shop c --end", "so that it can acknowledge"},
		{"a chain of two has lost its replica", "", func(s *shop) { s.keep("a", "b"); s.seeAllWell("b"); s.facts("a").Source.Clients = 0 },
			"systemctl start mysql", "aloneAfter: 10s"},
		{"a chain of two is whole", "", func(s *shop) { s.keep("a", "b") }, "failoverd inventory", "aloneAfter: 10s"},
		{"a chain of two has aloneAfter", "", func(s *shop) { s.keep("a", "b"); s.chain().Policy.AloneAfter = topology.Duration(time.Second) },
			"", "Nothing."},
		{"the third server is delayed", "", func(s *shop) {
			s.keep("a", "b", "c")
			s.chain().Servers[2].Delay, s.facts("c").Link.Delay = topology.Duration(time.Hour), topology.Duration(time.Hour)
		}, "failoverd inventory", "Add a server, or remove the delay"},
		{"commits hang at the master", "", func(s *shop) { s.facts("a").HangingCommits = 3 },
			"failoverd failover shop --reason TEXT", "disk of a"},
		{"a failover waits for an acker that was lost long before", masterDead, func(s *shop) {
			s.chain().Ackers = []string{"b", "d"}
			for _, v := range s.c.Views {
				v.Sightings["d"] = topology.Sighting{Server: "d", Contact: topology.Silent, Unanswered: topology.Duration(time.Hour)}
			}
		}, "failoverd server mark-dead shop d --reason TEXT", "will never run again"},
		{"the product is observed", "", func(s *shop) { s.chain().Mode = topology.Observe }, "failoverd mode shop auto", "the mode is observe"},
		{"the product is paused", "", func(s *shop) { s.chain().Pause = &topology.Pause{Actor: "ann", Until: s.c.Now.Add(time.Hour)} },
			"failoverd resume shop", "until 2026-11-22 13:00"},
		{"the hold-down lasts", masterDead, func(s *shop) { s.failOver(); s.takeBack(promote.Rejoin, "a") }, "", "Until 2026-11-22 "},
		{"a person put the brake on", "", with(func(in *summary.Situation) {
			in.Braked, in.BrakedBy = true, "ann"
		}), "failoverd brake watch", "ann has put"},
		{"the brake holds by itself", "", with(func(in *summary.Situation) { in.Braked = true }),
			"failoverd brake off --for 10m --reason TEXT", "many products"},
		{"a watcher cannot store entries", "", with(func(in *summary.Situation) {
			in.Readiness = against(promote.ObstacleWatchers, "watcher w3 has a full disk")
		}), "failoverd watchers", "w3 has a full disk"},
		{"a step could not finish", "", with(func(in *summary.Situation) { in.Readiness = against(promote.ObstacleServers, "b is stuck") }),
			"failoverd doctor shop", "b is stuck"},
		{"there are two watchers", "", func(s *shop) { s.shares(summary.Installation{Voters: 2}) }, "failoverd watchers",
			"only 2 watchers"},
		{"backups fail", "", backups(&wire.Report{Server: "d", Failing: "503"}), "journalctl -u failoverd-dump", "beside d"},
		{"no dump service reports", "", backups(nil), "systemctl status failoverd-dump", "beside d"},
		{"no snapshot exists", "", backups(&wire.Report{Server: "d"}), "failoverd backup now shop", "no backup yet"},
	} {
		t.Run(c.fact, func(t *testing.T) {
			s := newShop(t, c.begins)
			c.play(s)
			do := s.summary().Do
			require.Equal(t, c.command, do.Command, s.text())
			assert.Equal(t, c.command != "", do.Needed)
			first := s.summary().Problems
			if len(first) == 0 {
				first = summary.Problems{{}}
			}
			assert.Contains(t, first[0].Text+first[0].Detail+do.Text, c.says)
			s.assertAccepted("the task", do.Text)
		})
	}
}

func TestRefusalToMarkTheOnlyReplicaDeadSuggestsTheAloneAfterSetting(t *testing.T) {
	s := newShop(t, "")
	s.keep("a", "b")
	s.seeAllWell("b")
	r := promote.Request{Verb: promote.VerbMarkDead, Server: "b"}
	require.Nil(t, promote.FirstAccepted(s.now(), nil, r))
	assert.Contains(t, r.Alternative(s.now(), nil), "aloneAfter")
}

func TestAdviceSuggestsNoCommandThatARunningPlanBlocks(t *testing.T) {
	s := newShop(t, "")
	s.loseMasterWith(topology.Quarantined)
	s.accept(&promote.Plan{Product: "shop", Kind: promote.Publish, Epoch: s.chain().Epoch,
		Steps: []promote.Step{{Goal: promote.Published}}}, nil)
	assert.NotContains(t, s.summary().Do.Text, "server rebuild")
}
