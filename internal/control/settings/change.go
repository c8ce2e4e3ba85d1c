package settings

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control/requests"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
)

// Change checks a request, commits it, and carries it out as far as the servers answer. Keep and the rolling restart do the rest.
func (s *Service) Change(ctx context.Context, by requests.Caller, product string, ask api.SettingsRequest) (api.SettingsReply, error) {
	change := journal.SetSettings{Product: product, Set: Named(ask.Set), Why: by.Reason(ask.Reason)}
	for name, value := range change.Set {
		change.Set[name] = variables.Unquoted(value)
	}
	for _, option := range ask.Reset {
		change.HandBack = append(change.HandBack, variables.NameOf(option))
	}
	names := slices.Concat(slices.Collect(maps.Keys(change.Set)), change.HandBack)
	if len(names) == 0 || len(slices.Compact(slices.Sorted(slices.Values(names)))) < len(ask.Set)+len(ask.Reset) {
		return api.SettingsReply{}, api.BadRequestf("name at least one variable, and each only once")
	}
	reply, restarts, err := s.Plan(ctx, change)
	switch {
	case err != nil, reply.Rolling != nil && ask.DryRun:
		return reply, err
	case reply.Rolling != nil:
		return reply, RefusedWhileRolling(product)
	}
	rolling := api.RollingRequest{Reason: "settings: " + change.Why, DryRun: true, AcceptDifferences: ask.AcceptDifferences}
	restart := func() error {
		if len(restarts) == 0 {
			return nil
		}
		begun, err := s.Restart(ctx, by, product, rolling, restarts)
		reply.Rolling = &begun
		if begun.Joined { // since Plan
			reply.Notes = append(reply.Notes, "another rolling restart has just begun: repeat the change after its end")
		}
		return err
	}
	if err := restart(); err != nil || ask.DryRun {
		return reply, err
	}
	if len(restarts) > 0 && !ask.Restart {
		return reply, requests.RefusedError([]string{"the change needs a rolling restart"}).WithHelp("repeat the request, and allow that")
	}
	if err := s.Runner.Commit(ctx, by, journal.Command{Settings: &change}); err != nil {
		return reply, err
	}
	ctx, rolling.DryRun = context.WithoutCancel(ctx), false // it is decided
	reply.Failures = s.spread(ctx, product, names, true)
	if len(names) > 1 && len(reply.Failures) == 0 { // one may have been the limit of another
		reply.Failures = s.spread(ctx, product, names, false)
	}
	if err := restart(); err != nil {
		reply.Rolling, reply.Failures = nil, append(reply.Failures, "the rolling restart has not begun: "+err.Error())
	}
	return reply, nil
}

// RefusedWhileRolling is the refusal of a change that only a start gives, while a rolling restart runs.
func RefusedWhileRolling(product string) error {
	return requests.RefusedError([]string{"a rolling restart runs, and the servers that it has restarted would miss this change"}).
		WithHelp("\"failoverd rolling-restart %s --last\" waits for its end: repeat the change then", product)
}

// Named returns settings under the names of their variables. It keeps nil apart from none.
func Named(options map[string]string) map[string]string {
	settings := maps.Clone(options)
	clear(settings)
	for _, option := range slices.Sorted(maps.Keys(options)) {
		settings[variables.NameOf(option)] = options[option]
	}
	return settings
}

// Plan has each server check a change, and changes nothing. It returns the servers that need a restart, or a refusal with every reason.
// The reply has a rolling restart only if the change must wait for the end of that.
func (s *Service) Plan(ctx context.Context, change journal.SetSettings) (reply api.SettingsReply, restarts []string, err error) {
	all, chain, err := s.read(ctx, change.Product, origins)
	if err != nil {
		return reply, nil, err
	}
	reasons := s.Refusals(change.Set)
	if master := all.master(); master.err != nil {
		reasons = append(reasons, fmt.Sprintf("master %s cannot check it (%v): see \"failoverd status %s\"", master.Name, master.err,
			chain.Product))
	}
	if len(reasons) > 0 {
		return reply, nil, requests.RefusedError(reasons)
	}
	p, err := s.Runner.Product(change.Product)
	if err != nil {
		return reply, nil, err
	}
	for _, name := range slices.Concat(slices.Sorted(maps.Keys(change.Set)), change.HandBack) {
		changes, atStart, why := all.plan(ctx, name, change.Set)
		if atStart && p.Rolling != nil && p.Rolling.State == promote.RollingRunning {
			reply.Rolling = &api.RollingReply{Rolling: api.Rolling{Rolling: *p.Rolling}, Joined: true}
		}
		reply.Changes = append(reply.Changes, changes...)
		if why != "" {
			reasons = append(reasons, why)
		}
	}
	if len(reasons) > 0 {
		return reply, nil, requests.RefusedError(reasons)
	}
	for _, r := range all {
		reply.Notes = append(reply.Notes, r.notes(change)...)
		if slices.ContainsFunc(reply.Changes, func(c api.SettingChange) bool { return c.Server == r.Name && c.Restart }) {
			restarts = append(restarts, r.Name)
		}
	}
	if may, why := chain.MayAct(s.Runner.Clock.Now(), topology.Rejoin); !may {
		reply.Notes = append(reply.Notes, "the watchers give no server these values by themselves now: "+why)
	}
	return reply, restarts, nil
}

// Refusals returns what speaks against these settings, as far as no server must be asked.
func (s *Service) Refusals(settings map[string]string) (reasons []string) {
	if s.Protocol != nil && s.Protocol() < 2 {
		reasons = append(reasons, "not every watcher is known to be upgraded, and an older one would forget the settings: "+
			"see \"failoverd watchers\"")
	}
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		if why := variables.WhyNotEverywhere(name, settings[name]); why != "" {
			reasons = append(reasons, name+": "+why)
		}
	}
	return reasons
}

// plan returns the changes of one variable, or why it cannot change. It is handed back unless set has it. static is true if only a
// start changes that variable.
func (all readings) plan(ctx context.Context, name string, set map[string]string) (changes []api.SettingChange, static bool, why string) {
	written, sets := set[name]
	state, known := all.master().states[name]
	switch {
	case !known:
		return nil, false, fmt.Sprintf("MySQL at %s has no variable %q: SHOW GLOBAL VARIABLES lists them", all.master().Name, name)
	case !sets && variables.IsOwn(name, state.Value):
		return nil, false, name + ": " + variables.WhyNotEverywhere(name, state.Value)
	}
	for _, r := range all.inOrder(name, all.master().target(name, set)) {
		state, to := r.states[name], r.target(name, set)
		if sets && state.OutOfRange(to.Value) {
			return nil, false, fmt.Sprintf("%s at %s: %s is not between %s and %s", name, r.Name, written, state.Min, state.Max)
		}
		if sets && r.purgesEarly(name) {
			return nil, false, fmt.Sprintf("%s at %s: the next start of MySQL %s would purge binary logs by my.cnf's value, and no guard of "+
				"this release prevents that. Put it into my.cnf, or upgrade failoverd there and run \"systemctl restart failoverd-guard\"",
				name, r.Name, r.states["version"].Value)
		}
		atStart, err := r.mysql.CheckSetting(ctx, variables.Setting{Name: name, Value: to.Value})
		if err != nil && sets {
			return nil, false, r.failure(name, err)
		}
		if atStart && sets && variables.IsNumberForWord(written, state.Value) { // nobody could tell whether a server has it
			return nil, false, fmt.Sprintf("%s needs a restart, so write its value as a word such as %s, and not as %s", name, state.Value, written)
		}
		static = static || atStart
		has := variables.Gives(to.Value, state.Value)
		if to.From == api.FromDefault || to.From == api.FromUnknown {
			has = r.at(name, nil).Now.From == api.FromDefault
		}
		if atStart && !has && r.files.Error != "" { // nobody would give it its old value back
			return nil, false, fmt.Sprintf("%s at %s needs a restart, and %s", name, r.Name, r.files.Error)
		}
		changes = append(changes, api.SettingChange{Name: name, Server: r.Name, Old: state.Value, New: to, Restart: atStart && !has})
	}
	return changes, static, ""
}

// notes returns what a person should know of this server before a change.
func (r *reading) notes(change journal.SetSettings) (notes []string) {
	if r.err != nil {
		return []string{fmt.Sprintf("%s gets the change when it is back: %v", r.Name, r.err)}
	}
	if len(change.HandBack) > 0 && r.files.Error != "" {
		notes = append(notes, fmt.Sprintf("%s takes my.cnf's values only at its next start: %s", r.Name, r.files.Error))
	}
	size := bytesOf(change.Set[variables.BufferPool])
	switch memory := r.files.Memory; {
	case size > 0 && memory == 0:
		notes = append(notes, fmt.Sprintf("it is not known whether %s has the memory for this buffer pool", r.Name))
	case size > variables.LargestPool(memory):
		notes = append(notes, fmt.Sprintf("%s has %d MB of memory, too little for this buffer pool: MySQL may be killed, and not start again",
			r.Name, memory>>20))
	}
	return notes
}

// bytesOf returns 0 for a value that is no size.
func bytesOf(value string) int64 {
	size, _ := strconv.ParseInt(variables.ValueOf(value, ""), 10, 64)
	return size
}
