package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/host/printable"
	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/internal/topology"
)

// checkSettings returns the findings on how the server's variables compare with the master's, and on those that a restart may undo.
func (e *serverState) checkSettings(fitness *topology.Fitness) []Finding {
	at, name := e.place, e.place.server.Name
	switch {
	case e.Facts.Variables == nil:
		return []Finding{at.warning(topology.ReqSameSettings, "not known: the variables could not be read").
			withRemedy("examine the server again")}
	case at.server.Restoring != "" || at.server.CloneMark != "": // they are set for that, and put back
		return nil
	}
	unsaved := slices.DeleteFunc(fitness.Unsaved(name), fitness.IsCarried)
	out := []Finding{e.checkUnsaved(unsaved)}
	if !fitness.Compared(name) { // the master's findings say why
		return out
	}
	// One finding for each way to repair, so that the SQL can be pasted as it is.
	var byRepair [repairsOfSettings][]topology.Unlike
	for _, u := range fitness.Unlike(name) {
		repair := repairOf(u)
		if fitness.IsCarried(u.Want) {
			repair = byOwnLine
		}
		byRepair[repair] = append(byRepair[repair], u)
	}
	for repair, all := range byRepair {
		if len(all) > 0 {
			out = append(out, e.unlikeFinding(fitness, settingsRepair(repair), all))
		}
	}
	if len(out) == 1 {
		out = append(out, at.met(topology.ReqSameSettings, "no difference that matters"))
	}
	carried := slices.DeleteFunc(fitness.Unsaved(name), func(v topology.Variable) bool { return !fitness.IsCarried(v) })
	if len(carried) > 0 {
		out = append(out, e.carriedFinding(carried))
	}
	givenUp := slices.DeleteFunc(fitness.GivenUp(), func(g topology.GivenUp) bool { return g.Persisted }) // the leader names those
	if len(givenUp) > 0 && at.server.Seat == topology.Master {
		out = append(out, e.givenUpFinding(givenUp))
	}
	return out
}

// carriedFinding returns the finding on the values that a failover has given to the server. Persisting them would overrule its my.cnf.
func (e *serverState) carriedFinding(all topology.Variables) Finding {
	var found []string
	for _, v := range all {
		found = append(found, v.Name+" = "+showValue(v))
	}
	f := e.place.unmet(topology.ReqSavedSettings, strings.Join(found, "; ")+": carried over by a failover")
	f.Why = "the next start gives the value of this host's my.cnf"
	return f.withRemedy(ownLinesRemedy(all))
}

// ownLinesRemedy leaves it to my.cnf whether values that a failover has carried over are to stay.
func ownLinesRemedy(all topology.Variables) string {
	var lines []string
	for _, v := range all {
		v.Name = cmp.Or(variables.OptionOf(v.Name), v.Name)
		lines = append(lines, v.OptionLine())
	}
	return "if the former master was right, my.cnf: " + strings.Join(lines, ", and ") + ". In either case restart MySQL"
}

// givenUpFinding returns the finding on the master's values that my.cnf no longer has.
func (e *serverState) givenUpFinding(all []topology.GivenUp) Finding {
	var found []string
	for _, g := range all {
		found = append(found, fmt.Sprintf("%s = %s (my.cnf: %s)", g.Name, showValue(topology.Variable{Value: g.Value}), printable.Line(g.Next)))
	}
	f := e.place.unmet(topology.ReqSavedSettings, strings.Join(found, "; "))
	f.Why = "the master still runs with a value that my.cnf has given up. No promotion carries it over"
	return f.withRemedy("restart MySQL here, or change my.cnf back")
}

// settingsRepair is a way to give a variable another value.
type settingsRepair int

const (
	bySQL settingsRepair = iota
	byRestart
	byNewData
	byHostZone
	byCopy
	byOwnLine
	repairsOfSettings
)

func repairOf(u topology.Unlike) settingsRepair {
	_, settable := u.Want.ValueElsewhere()
	switch want := u.Want; {
	case want.Likeness.Has(topology.ForClone | topology.AtStart):
		return byNewData
	case want.Likeness.Has(topology.AtStart):
		return byRestart
	case !settable && want.IsHostZone():
		return byHostZone
	case !settable:
		return byCopy
	}
	return bySQL
}

// unlikeFinding returns the finding for differences that are all repaired in one way.
func (e *serverState) unlikeFinding(fitness *topology.Fitness, repair settingsRepair, all []topology.Unlike) Finding {
	var found, lines []string
	var wanted topology.Variables
	former := ""
	for _, u := range all {
		has := u.Want.Name + " = " + showValue(u.Has)
		if u.Has.Name == "" {
			has = u.Want.Title() + " is not active"
		}
		found = append(found, fmt.Sprintf("%s (%s: %s)", has, fitness.DescribeReference(u.At), showValue(u.Want)))
		u.Want.Value, _ = u.Want.ValueElsewhere()
		lines, wanted = append(lines, u.Want.OptionLine()), append(wanted, u.Want)
		if u.At != "" && u.At != e.place.chain.Master() {
			former = u.At
		}
	}
	f := e.place.unmet(topology.ReqSameSettings, strings.Join(found, "; "))
	if former != "" {
		f.Why += fmt.Sprintf(". A promotion has changed these for the application. If the new values are the right ones, give them to %s instead",
			former)
	}
	switch repair {
	case byRestart:
		return f.withRemedy("my.cnf: " + strings.Join(lines, ", and ") + ", then restart")
	case byNewData:
		return f.withRemedy("my.cnf: " + strings.Join(lines, ", and ") + ", then start mysqld on a new data directory and rebuild the server" +
			", while it is not the master")
	case byOwnLine:
		return f.withRemedy(ownLinesRemedy(wanted))
	case byCopy:
		return f.withRemedy(fmt.Sprintf("run here what this prints at %s: mysql -Nre \"SELECT CONCAT('SET PERSIST %s = ', QUOTE(@@%[2]s))\"",
			all[0].At, all[0].Want.Name))
	case byHostZone:
		return f.withRemedy(fmt.Sprintf("give this host the time zone of %s's host with timedatectl set-timezone, restart mysqld, then: "+
			"SET PERSIST time_zone = 'SYSTEM'", all[0].At))
	}
	f.Why += ". SET PERSIST wins over my.cnf: if you are rolling out a new one, finish that instead"
	return f.withRemedy(e.persistSQL(wanted))
}

// checkUnsaved returns the finding on the variables that a restart may undo.
func (e *serverState) checkUnsaved(unsaved topology.Variables) Finding {
	if len(unsaved) == 0 {
		return e.place.met(topology.ReqSavedSettings, "none that a restart would change")
	}
	var found []string
	for _, v := range unsaved {
		found = append(found, v.Name+" = "+showValue(v))
	}
	return e.place.unmet(topology.ReqSavedSettings, strings.Join(found, "; ")+": not persisted, and MySQL does not show what my.cnf has").
		withRemedy(e.persistSQL(unsaved))
}

// persistSQL returns the statements that give the server these values for good.
func (e *serverState) persistSQL(all topology.Variables) string {
	if _, sets := all.Named(topology.VarCharacterSet); sets {
		if _, follows := all.Named(topology.VarCollation); !follows {
			collation, _ := e.Facts.Variables.Named(topology.VarCollation)
			all = append(slices.Clone(all), collation)
		}
	}
	var statements []string
	for _, v := range all.Settable() {
		statements = append(statements, variables.Statement(topology.Assignment{Variable: v, Persist: true}))
	}
	return strings.Join(statements, "; ")
}

// showValue returns a variable's value for a finding.
func showValue(v topology.Variable) string {
	if v.IsHostZone() && v.Means != "" {
		return "SYSTEM at " + v.Means
	}
	return cmp.Or(printable.Line(printable.Truncate(v.Value, 200)), "''")
}
