package verify

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/topology/mysqlversion"
)

// ObjectKind is the kind of an Object, in the words of a finding.
type ObjectKind string

// The kinds of objects.
const (
	Account      ObjectKind = "account"
	Password     ObjectKind = "password of"
	Function     ObjectKind = "function"
	Procedure    ObjectKind = "procedure"
	View         ObjectKind = "view"
	ForeignKey   ObjectKind = "foreign key"
	Trigger      ObjectKind = "trigger"
	Grant        ObjectKind = "grant"
	Revoke       ObjectKind = "partial revoke"
	DefaultRoles ObjectKind = "default roles of"
	Event        ObjectKind = "event"

	SecondPassword   ObjectKind = "second password of"
	Checks           ObjectKind = "checks of"
	Partitions       ObjectKind = "partitions of"
	TimeZones        ObjectKind = "time zone"
	Component        ObjectKind = "component"
	LoadableFunction ObjectKind = "loadable function"
)

// creationOrder lists the kinds so that each needs only earlier ones.
var creationOrder = []ObjectKind{TimeZones, Component, LoadableFunction, Account, Password, SecondPassword, Function, Procedure, View,
	Partitions, Checks, ForeignKey, Trigger, Grant, Revoke, DefaultRoles, Event}

// hasSource reports whether Server.Source reads objects of this kind.
func (k ObjectKind) hasSource() bool {
	return k.isProgram() || k == Checks || k == Partitions || k == TimeZones
}

// isProgram reports whether objects of this kind are views or stored programs.
func (k ObjectKind) isProgram() bool {
	return slices.Contains([]ObjectKind{Function, Procedure, View, Trigger, Event}, k)
}

func (k ObjectKind) isPassword() bool { return k == Password || k == SecondPassword }

// constrains reports whether objects of this kind act on a table, although the application does not ask for them.
func (k ObjectKind) constrains() bool {
	return slices.Contains([]ObjectKind{Trigger, ForeignKey, Checks, Partitions}, k)
}

// Object is something that an application needs of a server beside tables and rows, such as a procedure or a grant.
type Object struct {
	Kind ObjectKind
	// Name is quoted as in SQL. With Kind it identifies the object on every server.
	Name string
	// Of is the table of an object that constrains one, and the object's own name for a view, routine or event.
	Of Name
	// User is the name, without the host, of the account that it belongs to.
	User string
	// Text is the definition. If it is the same at two servers, the object is. If it is not, the Source decides where there is one.
	Text string
	// Privileges are those of a Grant.
	Privileges []string
	// Zones are those of TimeZones: for each name, a text that is the same if the zone gives the same answers.
	Zones map[string]string
	// Position is a component's place in the order of installation, or a trigger's among those that fire with it. Group names those
	// triggers, or a routine together with its grants.
	Position int
	Group    string
	State    EventState
	// Salted is true for a Password whose hash differs each time that it is set. Set is true unless it is empty or expired.
	Salted, Set bool
	// Plugin is the authentication plugin of an Account or Password.
	Plugin string
	// Idle is true if no application can depend on the object, such as the account of a host's own monitoring, or a broken view.
	Idle bool
	// Create and Drop are statements for one server. Copy is one for the master, which sends the object through the binary log without
	// showing a password's hash. An object with a Source has its Create there.
	Create, Drop, Copy string
}

// EventState says whether an event would run if its server were the master.
type EventState string

// The states of events. One that is disabled only because it was replicated has none, for failoverd gives it the master's.
const (
	Enabled  EventState = "enabled"
	Disabled EventState = "disabled"
)

func (o Object) String() string { return string(o.Kind) + " " + o.Name }

// Source is an object's whole definition, as SHOW CREATE prints it for example.
type Source struct {
	// Comparable is without what a dump and its load change, such as comments. Create is a script for the mysql client.
	Comparable, Create string
}

// Catalog has the objects of one server.
type Catalog struct {
	// Objects has Object.String as its key.
	Objects map[string]Object
	// Places has the tables, and the databases as names without a table.
	Places map[Name]bool
	// Users has the User of each account that is not Idle.
	Users map[string]bool
	// Plugins are the active authentication plugins.
	Plugins []string
	Version mysqlversion.Version
	// Hidden are the kinds whose definitions the account may not read, and Grant is the statement that lets it.
	Hidden []ObjectKind
	Grant  string
}

// difference is one way in which a replica's object differs from the master's.
type difference struct {
	// Object is the master's, or the replica's if it is extra.
	Object
	finding journal.FindingKind
	detail  string
	// inText is true if only Text differs.
	inText bool
	// own is true if it is extra at a former master, and the new one should have it.
	own bool
}

// matters reports whether the application may get other answers because of the difference.
func (d difference) matters() bool { return d.finding != "" && d.finding.Proves() != journal.DataEqual }

// diff compares the master's objects with a replica's. The result has Object.String as its key.
func (c Catalog) diff(replica Catalog) map[string]difference {
	hidden := slices.Concat(c.Hidden, replica.Hidden)
	out := map[string]difference{}
	all := map[string]Object{}
	maps.Copy(all, replica.Objects)
	maps.Copy(all, c.Objects)
	for key, o := range all {
		_, atMaster := c.Objects[key]
		theirs, atReplica := replica.Objects[key]
		d := difference{Object: o}
		switch {
		case slices.Contains(hidden, o.Kind) && (o.Kind != View || atMaster && atReplica): // the names of views are never hidden
		case atMaster && atReplica:
			d = o.diff(theirs)
		case o.Kind == Password: // its account is named
		case atMaster && o.Kind == Component && replica.Version.OlderSeries(c.Version): // it may stand for what was built in then
			d.finding = journal.Harmless
			d.detail = "the replica lacks it, and runs an older series of MySQL"
		case atMaster:
			d.finding, d.detail = journal.ObjectMissing, strings.Join(o.Privileges, ", ")
		default:
			d = c.extra(o)
		}
		if d.finding == "" || (o.Idle && o.Kind != Account && o.Kind != View) {
			continue
		}
		if o.Idle && atMaster {
			d.finding, d.detail = journal.Harmless, strings.ReplaceAll(string(d.finding), "-", " ")+", but no application can depend on it"
		}
		if o.Idle && o.Kind == Account && !atReplica {
			d.detail += "; it cannot log in there until you create it, so status may warn"
		}
		out[key] = d
	}
	return out
}

// ownDifferences returns what the master lacks of c, the catalog of a former master that may have the right data.
func (c Catalog) ownDifferences(master Catalog) map[string]difference {
	out := map[string]difference{}
	for key, d := range c.diff(master) {
		if d.finding == journal.ObjectMissing {
			detail := "only the former master has " + cmp.Or(strings.Join(without(d.Privileges, master.Objects[key].Privileges), ", "), "it")
			out[key] = difference{Object: d.Object, finding: journal.ObjectExtra, detail: detail, own: true}
		}
	}
	return out
}

// diff compares the master's object with the replica's of that name.
func (o Object) diff(replica Object) difference {
	d := difference{Object: o, finding: journal.DefinitionDiffers}
	lacking := without(o.Privileges, replica.Privileges)
	switch {
	case o.State != "" && replica.State != "" && o.State != replica.State:
		d.detail = "it is " + string(replica.State) + " at the replica"
	case o.Kind == Trigger && o.Position != replica.Position:
		d.detail = "the triggers of its table fire in another order"
	case o.Text == replica.Text:
		d.finding = ""
	case o.Kind == TimeZones:
		return o.diffZones(replica)
	case len(lacking) > 0:
		d.finding, d.detail = journal.ObjectMissing, strings.Join(lacking, ", ")
	case o.Kind == Grant:
		d.finding, d.detail = journal.Harmless, "only the replica has "+strings.Join(without(replica.Privileges, o.Privileges), ", ")
	case o.Kind.isPassword() && o.Set && replica.Set && (o.Salted || replica.Salted):
		d.finding, d.detail = journal.Unproved, "it was set at each server, and the hashes cannot show whether it is the same"
	case o.Kind.isPassword():
	case o.Kind.hasSource():
		d.inText = true
	default:
		d.detail = describeDiff([]string{o.Text}, []string{replica.Text})
	}
	return d
}

// extra judges an object that only a replica has. c is the master's.
func (c Catalog) extra(o Object) difference {
	d := difference{Object: o, finding: journal.Harmless, detail: "only the replica has it"}
	switch {
	case o.Kind.constrains() && c.Places[o.Of],
		o.Kind == Event && o.State != Disabled && c.Places[Name{Database: o.Of.Database}],
		o.Kind == Revoke && c.Users[o.User]: // these act although the application does not ask for them
		d.finding, d.detail = journal.ObjectExtra, ""
	case o.Kind == Account && !o.Idle && c.Users[o.User]:
		d.finding, d.detail = journal.Unproved, d.detail+", and it may take logins of that user"
	case o.Kind != Account && o.User != "" && !c.Users[o.User]: // its account is named
		d.finding = ""
	}
	return d
}

// inCreationOrder sorts differences so that their repairs can run one after the other. What is extra comes first, for it may hold a name.
func inCreationOrder(all map[string]difference) (out []difference) {
	stage := func(d difference) int {
		if d.finding == journal.ObjectExtra && !d.own {
			return -1
		}
		return slices.Index(creationOrder, d.Kind)
	}
	sorted := slices.SortedFunc(maps.Values(all), func(a, b difference) int {
		return cmp.Or(cmp.Compare(stage(a), stage(b)), cmp.Compare(a.Position, b.Position), cmp.Compare(a.String(), b.String()))
	})
	added := map[string]bool{}
	var add func(difference)
	add = func(d difference) {
		if added[d.String()] {
			return
		}
		added[d.String()] = true
		for i := 0; d.Kind == View && i < len(sorted); i++ {
			if sorted[i].Kind == View && strings.Contains(d.Text, sorted[i].Name) {
				add(sorted[i])
			}
		}
		out = append(out, d)
	}
	for _, d := range sorted {
		add(d)
	}
	return out
}

func without(all, others []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(one string) bool { return slices.Contains(others, one) })
}
