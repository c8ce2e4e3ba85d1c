package settings

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/test/rulecase"
	"github.com/failoverd/failoverd/internal/topology"
)

const limit, static = "max_connections", "innodb_read_io_threads"

// method is static too, and has words for its values.
const method = "innodb_flush_method"

// site is a chain of master a, candidate b, slave c and dump slave d, with their guards and the leader's journal.
type site struct {
	requests.Watcher
	*Service
	t       *testing.T
	seen    topology.Case
	state   *journal.State
	servers map[string]*server
	// changed and restarted list the servers in the order in which that happened.
	changed   string
	restarted []string
	reads     atomic.Int32
}

type server struct {
	site          *site
	name          string
	states        map[string]variables.State
	down, refuses bool
}

func newSite(t *testing.T) *site {
	s := &site{t: t, state: journal.New(), servers: map[string]*server{}}
	rulecase.Read(t, "healthy/all-well", &s.seen)
	s.state.Products["shop"] = &journal.Product{Chain: s.seen.Chain}
	s.Service = &Service{Runner: requests.Runner{Watcher: s, Clock: requests.WallClock(time.Now)},
		Open: func(one topology.Server) (Server, error) { return s.servers[one.Name], nil },
		Restart: func(_ context.Context, _ requests.Caller, _ string, ask api.RollingRequest, only []string) (api.RollingReply, error) {
			if !ask.DryRun {
				s.restarted = only
			}
			return api.RollingReply{}, nil
		}}
	for _, one := range s.seen.Chain.Servers {
		s.servers[one.Name] = &server{site: s, name: one.Name, states: map[string]variables.State{
			limit: {Value: "151", Source: "GLOBAL", Min: "1", Max: "100000"}, static: {Value: "4", Source: "COMPILED"}}}
		// Each question is answered already.
		g := s.guardOf(one)
		g.polled, g.answered = time.Now().Add(time.Hour), 1<<30
		g.files = api.OptionFiles{Own: map[string]string{limit: "151"}, Next: map[string]api.Option{limit: {Value: "151", From: api.FromMyCnf}}}
	}
	return s
}

func (s *site) chain() topology.Chain { return s.state.Products["shop"].Chain }

func (s *site) State() *journal.State { return s.state }

func (s *site) Live(context.Context, string, bool) (requests.Live, error) {
	c := s.seen
	c.Chain = s.chain()
	return requests.Live{Case: c}, nil
}

func (s *site) Propose(_ context.Context, c journal.Command) (uint64, error) {
	return 0, s.state.Apply(9, c.Encode())
}

func (s *site) change(ask api.SettingsRequest) (api.SettingsReply, error) {
	s.changed = ""
	return s.Change(s.t.Context(), requests.Caller{Actor: "alice"}, "shop", ask)
}

func (s *site) set(name, value string) api.SettingsReply {
	reply, err := s.change(api.SettingsRequest{Set: map[string]string{name: value}, Restart: true})
	require.NoError(s.t, err)
	return reply
}

// patrol returns the servers that the leader changes by itself.
func (s *site) patrol() string {
	s.changed = ""
	s.spread(s.t.Context(), "shop", nil, false)
	return s.changed
}

func (s *server) Settings(context.Context, bool) (map[string]variables.State, error) {
	s.site.reads.Add(1)
	if s.down {
		return nil, errors.New("refused")
	}
	return maps.Clone(s.states), nil
}

func (s *server) CheckSetting(_ context.Context, v variables.Setting) (bool, error) {
	if v.Value == "many" {
		return false, errors.New("wrong type")
	}
	return v.Name == static || v.Name == method, nil
}

func (s *server) Assign(_ context.Context, all []topology.Assignment) error {
	if s.refuses {
		return errors.New("no")
	}
	v, state := all[0], s.states[all[0].Name]
	state.Persisted = &v.Value
	if v.Value == "1001" { // MySQL rounds some
		state.Persisted = new("1000")
	}
	if most, has := s.states[v.Name+"_max"]; has && bytesOf(v.Value) > bytesOf(most.Value) {
		state.Persisted = &most.Value
	}
	if v.Likeness == 0 {
		state.Value, state.Source = *state.Persisted, variables.BySet
	}
	s.states[v.Name] = state
	s.site.changed += s.name
	return nil
}

func (s *server) HandBack(_ context.Context, name string, now bool, value *string) error {
	state := variables.State{Value: s.states[name].Value, Source: variables.BySet}
	if value != nil && *value == "many" {
		s.states[name] = state
		return variables.ErrKeptUntilStart
	}
	if now {
		state.Value = *cmp.Or(value, new("default"))
	}
	s.states[name] = state
	s.site.changed += s.name
	return nil
}

func TestLimitRisesAtTheReplicasFirstAndFallsAtTheMasterFirst(t *testing.T) {
	s := newSite(t)
	s.set("max-connections", "1K")
	assert.Equal(t, "dcba", s.changed)
	assert.Equal(t, "1024", s.servers["a"].states[limit].Value)
	assert.Equal(t, "max_connections = 1K (asked for by alice)", s.state.History[0].Why)
	s.set(limit, "500")
	assert.Equal(t, "abcd", s.changed)

	s.servers["c"].refuses = true
	assert.Equal(t, []string{"max_connections at c: no"}, s.set(limit, "600").Failures)
	assert.Equal(t, "d", s.changed, "the master does not get ahead of a replica")
}

func TestOneWrongSettingRefusesTheWholeRequest(t *testing.T) {
	for reason, set := range map[string][2]string{"has no variable": {"max_conections", "9"}, "wrong type": {limit, "many"},
		"is not between": {limit, "0"}, "belongs to failoverd": {"sync_binlog", "0"}, "only once": {"innodb-read-io-threads", "5"},
		"needs a rolling restart": {limit, "9"}} {
		s := newSite(t)
		_, err := s.change(api.SettingsRequest{Set: map[string]string{static: "8", set[0]: set[1]}})
		refusal, _ := errors.AsType[*api.Error](err)
		require.NotNil(t, refusal, reason)
		assert.Contains(t, append(refusal.Reasons, refusal.Message)[0], reason)
		assert.Empty(t, s.changed)
		assert.Empty(t, s.chain().Settings)
	}
	s := newSite(t)
	s.Protocol = func() int { return 0 }
	_, err := s.change(api.SettingsRequest{Set: map[string]string{limit: "9"}})
	assert.Error(t, err, "a watcher of 0.7.0 would forget it")
}

func TestServerThatWasDownGetsTheChangeOnce(t *testing.T) {
	s := newSite(t)
	s.servers["c"].down = true
	assert.Contains(t, s.set(limit, "1001").Notes[0], "c gets the change when it is back")
	s.servers["c"].down = false
	assert.Equal(t, "c", s.patrol())
	assert.Empty(t, s.patrol())
	table, err := s.Table(t.Context(), "shop", []string{limit})
	require.NoError(t, err)
	assert.False(t, table.Variables[0].Differs, "all have rounded it alike")

	s.servers["c"].down = true
	_, err = s.change(api.SettingsRequest{Reset: []string{limit}})
	require.NoError(t, err)
	assert.Equal(t, []string{limit}, s.chain().HandedBack)
	s.servers["c"].down = false
	assert.Equal(t, "c", s.patrol())
	assert.Equal(t, "151", s.servers["c"].states[limit].Value)
	assert.Empty(t, s.chain().HandedBack)
}

func TestValueThatNeedsARestartIsPersistedOnlyForItsTrial(t *testing.T) {
	s := newSite(t)
	s.servers["d"].states[static] = variables.State{Value: "8"}
	s.set(static, "8")
	assert.Equal(t, []string{"c", "b", "a"}, s.restarted)
	assert.Equal(t, "d", s.changed, "it runs with the value")
	assert.Empty(t, s.patrol())

	slave, _ := s.chain().Server("c")
	onTrial, err := s.BeforeRestart(t.Context(), s.chain(), slave)
	require.NoError(t, err)
	assert.True(t, onTrial)
	assert.Equal(t, "c", s.changed)

	require.NoError(t, s.Withdraw(t.Context(), s.chain(), "c"))
	assert.Empty(t, s.chain().Settings)
	assert.Empty(t, s.chain().HandedBack)
}

func TestInventoryWithoutSettingsKeepsThem(t *testing.T) {
	s := newSite(t)
	s.set(limit, "500")
	apply := func(settings map[string]string) {
		chain := s.seen.Chain
		chain.Settings = settings
		command := journal.Command{Inventory: &journal.SetInventory{Chains: []topology.Chain{chain}}}
		require.NoError(t, s.Runner.Commit(t.Context(), failoverd, command))
	}
	apply(Named(nil))
	assert.Len(t, s.chain().Settings, 1)
	apply(Named(map[string]string{}))
	assert.Empty(t, s.chain().Settings)
	assert.Equal(t, []string{limit}, s.chain().HandedBack)
}

func TestTableTellsWhereAValueComesFromAndWhatTheNextStartGives(t *testing.T) {
	files := func(from api.Origin, value, own string) api.OptionFiles {
		return api.OptionFiles{Next: map[string]api.Option{limit: {Value: value, From: from}}, Own: map[string]string{limit: own}}
	}
	for want, c := range map[string]struct {
		state variables.State
		files api.OptionFiles
	}{
		"default, the same":      {variables.State{Source: variables.BySet}, api.OptionFiles{}}, // a SET SESSION
		"SET GLOBAL, default":    {variables.State{Source: variables.BySet, SetGlobal: true}, api.OptionFiles{}},
		"SET GLOBAL, 9 (my.cnf)": {variables.State{Source: variables.BySet}, files(api.FromMyCnf, "9", "9")},
		"my.cnf, the same":       {variables.State{Source: "COMPILED"}, files(api.FromMyCnf, "1K", "1K")},
		"my.cnf, default":        {variables.State{Source: "GLOBAL"}, api.OptionFiles{}},
		"my.cnf, unknown":        {variables.State{Source: "GLOBAL"}, api.OptionFiles{Error: "no guard"}},
		"copy, 2M (my.cnf)": {variables.State{Source: "SERVER", Path: "/etc/" + api.CopiedFile},
			files(api.FromMyCnf, "2M", "2M")},
		"SET PERSIST, the same; overrides 9 of my.cnf": {variables.State{Source: "PERSISTED", Persisted: new("1024")},
			files(api.FromMyCnf, "9", "9")},
	} {
		c.state.Value = "1024"
		at := (&reading{states: map[string]variables.State{limit: c.state}, files: c.files}).at(limit, nil)
		assert.Equal(t, want, string(at.Now.From)+", "+at.NextText())
	}

	s := newSite(t)
	s.servers["b"].states["wait_timeout"] = variables.State{Value: "5", Source: variables.BySet, SetGlobal: true}
	for name, one := range s.servers {
		one.states["back_log"] = variables.State{Value: name, Source: "COMPILED"}
		one.states["hostname"] = one.states["back_log"]
	}
	table, err := s.Table(t.Context(), "shop", nil)
	require.NoError(t, err)
	require.Len(t, table.Variables, 2, "a default is left out")
	assert.Equal(t, []bool{true, false}, []bool{table.Variables[0].Differs, table.Variables[1].Differs})
	_, err = s.Table(t.Context(), "shop", []string{"max_conections"})
	assert.Error(t, err)
}

// has gives each server a further variable.
func (s *site) has(name, value string) {
	for _, one := range s.servers {
		one.states[name] = variables.State{Value: value}
	}
}

func (s *site) differs(name string) bool {
	table, err := s.Table(s.t.Context(), "shop", []string{name})
	require.NoError(s.t, err)
	return table.Variables[0].Differs
}

func TestValueThatAnotherVariableLimitsIsGivenOrNamed(t *testing.T) {
	const capacity = "innodb_io_capacity"
	s := newSite(t)
	s.has(capacity, "200")
	s.has(capacity+"_max", "2000")
	s.set(capacity, "5000")
	assert.True(t, s.differs(capacity), "MySQL has cut it")

	_, err := s.change(api.SettingsRequest{Set: map[string]string{capacity: "6000", capacity + "_max": "9000"}})
	require.NoError(t, err)
	assert.Equal(t, "6000", s.servers["a"].states[capacity].Value)
	assert.False(t, s.differs(capacity))
}

func TestSmallHostGetsALargeBufferPoolOnlyFromAPerson(t *testing.T) {
	s := newSite(t)
	s.has(variables.BufferPool, "1073741824")
	small, _ := s.chain().Server("c")
	s.guardOf(small).files.Memory = 4 << 30
	s.state.Products["shop"].Chain.Settings = map[string]string{variables.BufferPool: "64G"}
	assert.Equal(t, "dba", s.patrol())
	assert.True(t, s.differs(variables.BufferPool))
	assert.Contains(t, strings.Join(s.set(variables.BufferPool, "64G").Notes, " "), "too little")
	assert.Equal(t, "dcba", s.changed)
}

func TestDedicatedServerKeepsItsBufferPoolUntilItsNextStart(t *testing.T) {
	s := newSite(t)
	s.has(variables.BufferPool, "1073741824")
	s.has("innodb_dedicated_server", "ON")
	_, err := s.change(api.SettingsRequest{Reset: []string{variables.BufferPool}})
	require.NoError(t, err)
	assert.Equal(t, "1073741824", s.servers["a"].states[variables.BufferPool].Value)
}

func TestHandBackEndsAlthoughAnUpgradeHasRemovedTheVariable(t *testing.T) {
	s := newSite(t)
	s.state.Products["shop"].Chain.HandedBack = []string{"expire_logs_days"}
	s.patrol()
	assert.Empty(t, s.chain().HandedBack)
}

func TestPatrolReadsTheServersOnlyWhenOneMayLackSomething(t *testing.T) {
	s := newSite(t)
	now := time.Now()
	s.Runner.Clock = requests.WallClock(func() time.Time { return now })
	reads := func() bool {
		live, _ := s.Live(t.Context(), "shop", false)
		s.reads.Store(0)
		s.catchUp(t.Context(), live.Case.Assess())
		return s.reads.Load() > 0
	}
	assert.False(t, reads(), "there are no settings")
	s.servers["c"].down = true
	s.set(limit, "500")
	s.servers["c"].down = false
	assert.True(t, reads(), "a server is back")
	assert.False(t, reads())
	s.state.Products["shop"].Chain.Settings = map[string]string{limit: "600"}
	assert.True(t, reads(), "the inventory has changed")
	now = now.Add(retryAfter)
	assert.True(t, reads())
}

// everyHost changes what the guards report.
func (s *site) everyHost(change func(*api.OptionFiles)) {
	for _, one := range s.chain().Servers {
		change(&s.guardOf(one).files)
	}
}

func TestFailureOfOneVariableFailsNoChangeOfAnother(t *testing.T) {
	s := newSite(t)
	s.has("wait_timeout", "60")
	s.has("net_read_timeout", "30")
	s.servers["c"].refuses = true
	require.NotEmpty(t, s.set(limit, "600").Failures)
	s.servers["c"].refuses = false
	reply, err := s.change(api.SettingsRequest{Set: map[string]string{"wait_timeout": "70", "net_read_timeout": "40"}})
	require.NoError(t, err)
	assert.Empty(t, reply.Failures)
	assert.True(t, s.differs(limit), "the table still tells")
}

func TestResetThatSetRefusesEndsAtEveryServer(t *testing.T) {
	s := newSite(t)
	s.set(limit, "600")
	s.everyHost(func(f *api.OptionFiles) {
		f.Own[limit] = "many"
		f.Next[limit] = api.Option{Value: "many", From: api.FromMyCnf}
	})
	reply, err := s.change(api.SettingsRequest{Reset: []string{limit}})
	require.NoError(t, err)
	assert.Len(t, reply.Failures, len(s.servers))
	for name, one := range s.servers {
		assert.Nil(t, one.states[limit].Persisted, name)
	}
	assert.Empty(t, s.chain().HandedBack)
	assert.True(t, s.differs(limit))
}

func TestOnlyAChangeThatNeedsAStartWaitsForARunningRollingRestart(t *testing.T) {
	s := newSite(t)
	s.state.Products["shop"].Rolling = &promote.Rolling{ID: 3, State: promote.RollingRunning}
	for _, value := range []string{"8", "4"} { // all that answer have 4, but one that restarts may not
		ask := api.SettingsRequest{Set: map[string]string{static: value}, Restart: true, DryRun: true}
		dry, err := s.change(ask)
		require.NoError(t, err)
		require.NotNil(t, dry.Rolling)
		assert.True(t, dry.Rolling.Joined)
		ask.DryRun = false
		_, err = s.change(ask)
		assert.Equal(t, RefusedWhileRolling("shop"), err)
		assert.Empty(t, s.chain().Settings)
	}
	assert.Nil(t, s.set(limit, "500").Rolling)

	s.state.Products["shop"].Rolling.State = promote.RollingDone
	s.set(static, "8")
	assert.Len(t, s.restarted, len(s.servers))
}

func TestExpiryIsPersistedOnlyWhereTheNextStartHeedsIt(t *testing.T) {
	const expiry = "binlog_expire_logs_seconds"
	for _, c := range []struct {
		version        string
		guarded, heeds bool
	}{{"8.4.2", true, true}, {"8.4.8", false, true}, {"9.7.4", false, true}, {"8.4.7", false, false}, {"8.0.33", false, false}} {
		s := newSite(t)
		s.has(expiry, "10")
		s.has("version", c.version)
		s.everyHost(func(f *api.OptionFiles) { f.KeepsExpiry = c.guarded })
		_, err := s.change(api.SettingsRequest{Set: map[string]string{expiry: "99"}})
		assert.Equal(t, c.heeds, err == nil, "%v: %v", c, err)
		for _, one := range s.servers {
			one.states[expiry] = variables.State{Value: "99", Source: "PERSISTED", Persisted: new("99")}
		}
		assert.Equal(t, c.heeds, !s.differs(expiry), c)
	}
}

func TestValueMayHaveTheBlanksAndQuotesOfMyCnf(t *testing.T) {
	s := newSite(t)
	for _, written := range []string{" 500", `"500"`, " '500' "} {
		s.set(limit+" ", written)
		assert.Equal(t, map[string]string{limit: "500"}, s.chain().Settings, written)
	}
	s.has(method, "fsync")
	_, err := s.change(api.SettingsRequest{Set: map[string]string{method: "4"}, Restart: true})
	assert.Error(t, err, "MySQL would show a word, so the server would seem to lack it for ever")
}

func TestLimitForSessionsIsNoValueOfItsVariable(t *testing.T) {
	r := &reading{states: map[string]variables.State{limit: {Value: "151", Source: "GLOBAL"}},
		files: api.OptionFiles{Next: map[string]api.Option{"maximum_" + limit: {Value: "1M", From: api.FromMyCnf}}}}
	at := r.at(limit, nil)
	assert.Equal(t, "default, the same", string(at.Now.From)+", "+at.NextText())
}
