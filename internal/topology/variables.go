package topology

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Likeness is a bit set that says how the servers of a chain must agree on a variable. Package mysql/variables has it for each variable.
type Likeness uint16

// The first three say what is compared, and where. The others qualify that.
const (
	// Everywhere means one value at all servers, for it changes what queries return, or what backups record.
	Everywhere Likeness = 1 << iota
	// AtHeirs means one value at the servers that may become the master.
	AtHeirs
	// AtLeast means that those servers allow no less than the master. OFF is less than ON.
	AtLeast
	// ZeroIsMost means that 0 stands for no limit.
	ZeroIsMost
	// ForClone means that a clone needs the donor's value at its recipient.
	ForClone
	// AtStart means that only my.cnf and a restart change the value. With ForClone, that takes a new data directory too.
	AtStart
	// Plugin marks an active plugin. Its value is its library, or empty if it is built in.
	Plugin
	// CutsResults marks a limit that cuts a result short without an error.
	CutsResults
	// KeepsResults marks a variable with Everywhere or AtHeirs that changes nothing which a statement returns or stores.
	KeepsResults
)

// Has reports whether l has all of these bits.
func (l Likeness) Has(bits Likeness) bool { return l&bits == bits }

// Variable is the global value of one variable at one server.
type Variable struct {
	Name, Value string
	// Means is compared instead of Value unless it is empty, for two values may have one effect.
	Means    string
	Likeness Likeness
	// Unsaved is true if SET GLOBAL gave the value or the persisted one has changed, and nothing shows that the next start gives it too.
	Unsaved bool
}

// Variables are the compared variables of one server, in the order in which they can be set. Equal servers share one slice, so nobody
// changes it.
type Variables []Variable

// The variables that code refers to.
const (
	VarCharacterSet = "character_set_server"
	VarCollation    = "collation_server"
	VarTimeZone     = "time_zone"
	varPacket       = "max_allowed_packet"
)

// MinClonePacket is the least max_allowed_packet that CLONE accepts, at donor and recipient (MySQL manual, "Cloning Remote Data").
const MinClonePacket = 2 << 20

var clonePacket = Variable{Name: varPacket, Value: strconv.Itoa(MinClonePacket), Likeness: AtLeast}

// Named returns the variable with this name.
func (all Variables) Named(name string) (_ Variable, found bool) { return all.near(0, name) }

// Settable returns a copy without character_set_server, which collation_server sets too. If it is persisted, MySQL 8.4 pairs it with the
// collation of my.cnf at its start, and aborts if they do not fit.
func (all Variables) Settable() Variables {
	return slices.DeleteFunc(slices.Clone(all), func(v Variable) bool { return v.Name == VarCharacterSet })
}

// near is Named for a caller that expects the variable at index i or a little later.
func (all Variables) near(i int, name string) (_ Variable, found bool) {
	for n := range all {
		if v := &all[(i+n)%len(all)]; v.Name == name {
			return *v, true
		}
	}
	return Variable{}, false
}

// effect returns what is compared of the variable.
func (v Variable) effect() string { return cmp.Or(v.Means, v.Value) }

// Hidden is shown in place of a value that may hold a secret.
const Hidden = "…"

// IsHostZone reports whether the variable is the time zone, and stands for that of its server's host.
func (v Variable) IsHostZone() bool { return v.Name == VarTimeZone && v.Value == "SYSTEM" }

// ValueElsewhere returns the value that gives a running server the effect of v. settable is false if there is none: no offset stands for
// a host's zone that has summer time.
func (v Variable) ValueElsewhere() (value string, settable bool) {
	if v.IsHostZone() {
		return v.effect(), !strings.Contains(v.Means, " ")
	}
	return v.Value, !v.Likeness.Has(AtStart) && v.Value != Hidden
}

// satisfies reports whether a server with v treats the application no worse than one with want.
func (v Variable) satisfies(want Variable) bool {
	return v.effect() == want.effect() || want.Likeness.Has(AtLeast) && v.allows() >= want.allows()
}

// allows returns the value of a limit as a number.
func (v Variable) allows() uint64 {
	n, _ := strconv.ParseUint(v.Value, 10, 64)
	if v.Value == "ON" || n == 0 && v.Likeness.Has(ZeroIsMost) {
		return 1<<64 - 1
	}
	return n
}

// barsClone reports whether the server's max_allowed_packet is too small for CLONE.
func (all Variables) barsClone() bool {
	packet, known := all.Named(varPacket)
	return known && !packet.satisfies(clonePacket)
}

// Assignment is a value that a running server is to get. With Persist it also holds after a restart.
type Assignment struct {
	Variable
	Persist bool
}

// CloneAssignments returns what the target must be given, in this order, so that CLONE accepts it. Only the chain's values are persisted.
// Where the donor differs from those, its value lasts until the restart that ends the clone.
func (r Replacement) CloneAssignments() (out []Assignment) {
	own, donor := r.Facts[r.Target].Variables, r.Facts[r.Source].Variables
	fitness := r.Chain.Fitness(r.Facts)
	reference := slices.DeleteFunc(slices.Clone(fitness.reference()), fitness.isGivenUp)
	// Setting one character set changes the others, so all are set if one is.
	assign := func(from Variables, persist bool) {
		wanted := slices.DeleteFunc(from.Settable(), func(v Variable) bool { return !v.Likeness.Has(ForClone) || v.Likeness.Has(AtStart) })
		if slices.ContainsFunc(wanted, func(want Variable) bool {
			has, known := own.Named(want.Name)
			return known && (!has.satisfies(want) || persist && has.Unsaved)
		}) {
			for _, want := range wanted {
				out = append(out, Assignment{want, persist})
			}
			own = wanted
		}
	}
	if own.barsClone() {
		packet := clonePacket
		if chains, known := reference.Named(varPacket); known && chains.satisfies(packet) {
			packet = chains
		}
		out = append(out, Assignment{packet, true})
	}
	assign(reference, true)
	assign(donor, false)
	return out
}

// settingsObjections returns the settings that stand in the way of the clone, and that failoverd does not change. MySQL notices some of
// them only when the recipient's data is gone.
func (r Replacement) settingsObjections() (out []Objection) {
	own, donor := r.Facts[r.Target].Variables, r.Facts[r.Source].Variables
	for i, want := range donor {
		if !want.Likeness.Has(ForClone | AtStart) {
			continue
		}
		if has, known := own.near(i, want.Name); known && !has.satisfies(want) {
			out = append(out, hardObjection("%s has %s = %s and %s has %s, and a clone needs one value: at %[1]s put %[6]s into my.cnf, "+
				"and start mysqld on a new data directory", r.Target, want.Name, has.Value, r.Source, want.Value, want.OptionLine()))
		}
	}
	if donor.barsClone() {
		out = append(out, hardObjection("CLONE needs a larger %[1]s at %[2]s: run SET PERSIST %[1]s = %[3]s there", varPacket, r.Source,
			clonePacket.Value))
	}
	return out
}

// OptionLine returns the line of my.cnf that gives a variable with AtStart its value.
func (v Variable) OptionLine() string {
	switch {
	case v.Likeness.Has(Plugin) && v.Value == "":
		return strings.ToLower(v.Name) + " = ON"
	case v.Likeness.Has(Plugin):
		return fmt.Sprintf("plugin_load_add = %s=%s", v.Name, v.Value)
	case v.Value == "":
		return v.Name + ` = ""`
	}
	return v.Name + " = " + v.Value
}
