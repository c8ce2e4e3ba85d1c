package settings

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/internal/topology/mysqlversion"
)

// Table returns the named variables of a product, or without names those that are not MySQL's default somewhere.
func (s *Service) Table(ctx context.Context, product string, names []string) (api.ProductSettings, error) {
	all, chain, err := s.read(ctx, product, origins)
	if err != nil {
		return api.ProductSettings{}, err
	}
	for _, r := range all {
		r.given = &s.progressOf(product).given
	}
	return all.table(chain.Settings, names)
}

// table is the answer of Table. wanted are the settings of the inventory.
func (all readings) table(wanted map[string]string, asked []string) (api.ProductSettings, error) {
	t := api.ProductSettings{Variables: []api.Setting{}, Unread: map[string]string{}, Unguarded: map[string]string{}}
	var names []string
	for _, r := range all {
		names = slices.AppendSeq(names, maps.Keys(r.states))
		if r.err != nil {
			t.Unread[r.Name] = r.err.Error()
		} else if r.files.Error != "" {
			t.Unguarded[r.Name] = r.files.Error
		}
	}
	var chosen []string
	for _, option := range asked {
		chosen = append(chosen, variables.NameOf(option))
		if len(names) > 0 && !slices.Contains(names, variables.NameOf(option)) {
			return t, api.Errorf(api.Refused, "MySQL has no variable %q", option).WithHelp("SHOW GLOBAL VARIABLES lists them")
		}
	}
	var alike []api.Setting
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		row := all.row(name, wanted)
		switch {
		case !slices.Contains(chosen, name) && (len(chosen) > 0 || isDefault(row) || variables.IsOldSpelling(name)):
		case row.Differs:
			t.Variables = append(t.Variables, row)
		default:
			alike = append(alike, row)
		}
	}
	t.Variables = append(t.Variables, alike...)
	return t, nil
}

// isDefault reports whether all servers have MySQL's default. A copy of the master's settings repeats many defaults.
func isDefault(row api.Setting) bool {
	usual := slices.IndexFunc(row.Servers, func(at api.SettingAt) bool { return at.Now.From == api.FromDefault })
	return usual >= 0 && !row.Differs && row.Wanted == nil && !slices.ContainsFunc(row.Servers, func(at api.SettingAt) bool {
		return at.Overrides != nil || at.Now.From != api.FromDefault && at.Now.Value != row.Servers[usual].Now.Value
	})
}

// row returns one variable at all servers, the master first.
func (all readings) row(name string, wanted map[string]string) api.Setting {
	row := api.Setting{Name: name}
	if value, is := wanted[name]; is {
		row.Wanted = &value
	}
	for _, r := range slices.Backward(all) {
		state, has := r.states[name]
		if !has {
			continue
		}
		at := r.at(name, row.Wanted)
		row.Servers = append(row.Servers, at)
		lacks := row.Wanted != nil && !variables.Gives(*row.Wanted, state.Value) && at.Now.From != api.FromInventory
		first := row.Servers[0].Now
		computed := first.From == api.FromDefault && at.Now.From == api.FromDefault && variables.IsDerived(name) // as back_log is, at a start
		differs := lacks || at.Changes || at.Now.Value != first.Value && !computed
		row.Differs = row.Differs || differs && !variables.IsOwn(name, state.Value)
	}
	return row
}

// fileOrigins has failoverd's option files.
var fileOrigins = map[string]api.Origin{api.CopiedFile: api.FromCopy, api.FailoverdFile: api.FromFailoverd,
	"zz-failoverd-logins.cnf": api.FromFailoverd}

// at returns one variable at this server. wanted is its value in the inventory, or nil.
func (r *reading) at(name string, wanted *string) api.SettingAt {
	state := r.states[name]
	next, written := r.files.Next[name]
	_, limited := r.files.Next["maximum_"+name]
	if limited && !written && state.Source != variables.BySet && state.Source != "PERSISTED" { // MySQL names the limit's file as the source
		state.Source = "COMPILED"
	}
	switch {
	case state.Persisted != nil && wanted != nil && (variables.Gives(*wanted, *state.Persisted) || r.hasTaken(name, *wanted)):
		next, written = api.Option{Value: *state.Persisted, From: api.FromInventory}, true
	case state.Persisted != nil:
		next, written = api.Option{Value: *state.Persisted, From: api.FromPersist}, true
	case r.files.Error != "":
		next.From = api.FromUnknown
	case !written:
		next.From = api.FromDefault
	}
	stays := written && variables.Gives(next.Value, state.Value)
	at := api.SettingAt{Server: r.Name, Now: api.Option{Value: state.Value, From: originOf(state, next, written, stays)}, Next: next}
	at.Changes = written && !stays || next.From == api.FromDefault && at.Now.From != api.FromDefault
	isSwitch := slices.Contains([]string{"ON", "OFF"}, variables.ValueOf(next.Value, state.Value))
	if variables.IsOwn(name, state.Value) && at.Now.From == next.From && !isSwitch { // MySQL completes paths, and log_bin is ON
		at.Changes = false
	}
	if next.From == api.FromDefault && !at.Changes {
		at.Next.Value = state.Value
	}
	own, set := r.files.Own[name]
	if set && own != next.Value && !variables.Gives(own, next.Value) {
		at.Overrides = &own
	}
	if state.Persisted != nil && r.purgesEarly(name) {
		at.Next = api.Option{From: api.FromUnknown}
		at.Changes = true
		at.Overrides = nil
	}
	return at
}

// purgesEarly reports whether the server's next start would purge binary logs without regard to this persisted variable.
func (r *reading) purgesEarly(name string) bool {
	return strings.Contains(name, "expire_logs_") && !r.files.KeepsExpiry && !r.version().PurgesByPersistedExpiry()
}

func (r *reading) version() mysqlversion.Version {
	return mysqlversion.Parse(r.states["version"].Value)
}

// hasTaken reports whether this leader has given the server its persisted value, which MySQL may have rounded or spelled out.
func (r *reading) hasTaken(name, written string) bool {
	value, _ := r.given.Load([2]string{r.Name, name})
	return value == variables.ValueOf(written, r.states[name].Value) && !variables.IsCut(name, written, *r.states[name].Persisted)
}

// originOf tells where a running value comes from. MySQL says COMPILED of some values of my.cnf, and DYNAMIC after any SET SESSION.
// written is true if a file has next, and stays if that is the running value.
func originOf(state variables.State, next api.Option, written, stays bool) api.Origin {
	bySet, vague := state.Source == variables.BySet, state.Source == variables.BySet || state.Source == "COMPILED"
	switch {
	case stays && (vague || state.Source == "PERSISTED" && state.Persisted != nil):
		return next.From
	case bySet && (state.SetGlobal || written):
		return api.FromGlobal
	case bySet && next.From == api.FromUnknown:
		return api.FromUnknown
	case vague:
		return api.FromDefault
	case state.Source == "PERSISTED":
		return api.FromPersist
	}
	if origin, is := fileOrigins[filepath.Base(state.Path)]; is {
		return origin
	}
	return api.FromMyCnf
}

// target returns the value that a variable is to have: that in wanted, or else the one that it has when it is neither persisted nor copied.
func (r *reading) target(name string, wanted map[string]string) api.Option {
	written, isWanted := wanted[name]
	own, set := r.files.Own[name]
	next := r.files.Next[name]
	switch {
	case isWanted:
		next = api.Option{Value: written, From: api.FromInventory}
	case r.files.Error != "":
		return api.Option{From: api.FromUnknown}
	case set:
		next = api.Option{Value: own, From: api.FromMyCnf}
	case r.onlyAStartComputes(name):
		return api.Option{From: api.FromUnknown}
	case next.From != api.FromFailoverd:
		return api.Option{From: api.FromDefault}
	}
	next.Value = variables.ValueOf(next.Value, r.states[name].Value)
	return next
}

// onlyAStartComputes reports whether DEFAULT gives a variable another value than a start does.
func (r *reading) onlyAStartComputes(name string) bool {
	switch name {
	case variables.BufferPool, "innodb_redo_log_capacity":
		return r.states["innodb_dedicated_server"].Value == "ON"
	case "innodb_io_capacity_max":
		return !r.version().ComputesDefaultIOCapacityMax()
	}
	return false
}

// inOrder returns the servers that have a variable, in the order in which it may change. to is its new value at the master.
func (all readings) inOrder(name string, to api.Option) readings {
	ordered := slices.DeleteFunc(slices.Clone(all), func(r *reading) bool { _, has := r.states[name]; return !has })
	if to.From == api.FromDefault || variables.Falls(name, all.master().states[name].Value, to.Value) { // a default is seldom higher
		slices.Reverse(ordered)
	}
	return ordered
}

func (r *reading) failure(name string, err error) string {
	return fmt.Sprintf("%s at %s: %v", name, r.Name, err)
}
