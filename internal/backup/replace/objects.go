package replace

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/backup/load"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// nameOf returns an object's kind and qualified name, such as "view shop.v".
func nameOf(o snapshot.Object) string { return o.Kind + " " + o.Database + "." + o.Name }

func isRoutine(o snapshot.Object) bool { return o.Kind == "function" || o.Kind == "procedure" }

// planObjects plans the views, routines and events of the selected databases. An existing one with another definition is replaced only on
// request.
func (p *planner) planObjects() {
	for _, o := range p.objects {
		if o.Kind == "trigger" {
			continue
		}
		o = p.withEventStatus(o)
		now, statement := p.live.objects[nameOf(o)], createWithUse(o)
		isView, taken := p.live.isView[snapshot.TableID{Database: o.Database, Name: o.Name}]
		switch {
		case now == load.ObjectStatement(o):
			continue
		case now != "" && !p.Part.Replace:
			p.note(nameOf(o)+" stays as it is here; the backup has another form", statement)
			continue
		case o.Kind == "view" && taken && !isView:
			p.noteSkipped(nameOf(o), "a table has its name now", statement)
			continue
		case o.Kind == "function" && p.live.distrustsFunctions && !declaresSafety(o):
			p.noteSkipped(nameOf(o), "it is not DETERMINISTIC, NO SQL or READS SQL DATA, and log_bin_trust_function_creators is OFF", statement)
			continue
		case now != "":
			p.note(nameOf(o)+" is replaced; this was its form until now", now)
		}
		p.Objects = append(p.Objects, o)
		p.planGrants(o, now != "")
	}
}

// withEventStatus sets whether a restored event is enabled. It is disabled in a database that is restored under another name, and when its
// status at the master is unknown.
func (p *planner) withEventStatus(o snapshot.Object) snapshot.Object {
	if o.Kind == "event" && p.Part.Renames() {
		o.AtMaster = snapshot.EventDisabled
		if at := sqltext.IndexUnquoted(o.Create, " PRESERVE ENABLE "); at >= 0 {
			o.Create = o.Create[:at] + " PRESERVE DISABLE " + o.Create[at+len(" PRESERVE ENABLE "):]
		}
		p.note(fmt.Sprintf("event %s.%s of the copy is disabled", o.Database, o.Name), "")
	} else if o.Asleep && o.AtMaster == snapshot.EventUnknown {
		o.AtMaster = snapshot.EventDisabled
		p.note(fmt.Sprintf("the backup does not know whether event %s.%s was enabled: it is restored disabled", o.Database, o.Name),
			"ALTER EVENT "+sqltext.Identifier(o.Database, o.Name)+" ENABLE")
	}
	return o
}

// declaresSafety reports whether a function may be declared DETERMINISTIC, NO SQL or READS SQL DATA, as a server with a binary log
// requires.
func declaresSafety(o snapshot.Object) bool {
	tokens, _ := tokensOf(o)
	for i := range tokens {
		if tokens[i].Is("DETERMINISTIC") || sqltext.Begins(tokens[i:], "NO SQL") || sqltext.Begins(tokens[i:], "READS SQL") {
			return true
		}
	}
	return false
}

// planGrants handles the privileges on a routine, which DROP removes. Those of a replaced routine are granted again. Those of a routine
// that was dropped only get a note, because they may have been revoked on purpose.
func (p *planner) planGrants(o snapshot.Object, replaced bool) {
	if !isRoutine(o) {
		return
	}
	on := grantTarget(o.Kind, o.Database, o.Name)
	present := p.live.grants[strings.ToLower(on)]
	if replaced && len(present) > 0 {
		p.Grants = append(p.Grants, present...)
		p.note(fmt.Sprintf("the privileges on %s go with it, and are granted again if this account has GRANT OPTION", nameOf(o)),
			strings.Join(present, "; "))
	}
	var former []string
	for _, grant := range p.job.Grants {
		if strings.Contains(strings.ToLower(grant), strings.ToLower(on)) {
			former = append(former, grant)
		}
	}
	if !replaced && len(present) == 0 && len(former) > 0 {
		p.note(nameOf(o)+" comes back without the privileges that the snapshot has on it", strings.Join(former, "; "))
	}
}

// grantTarget returns the "ON kind name TO" part of a GRANT on a routine.
func grantTarget(kind, database, name string) string {
	return " ON " + strings.ToUpper(kind) + " " + sqltext.Identifier(database, name) + " TO "
}

// createObjects runs the plan's last steps, and creates its views, routines and events. It skips those that an interrupted attempt or
// another client has created.
func (l *Live) createObjects(ctx context.Context, cn *sql.Conn, p *placement) error {
	s := l.server
	if err := l.runSteps(ctx, cn, p.Unlocked); err != nil {
		return err
	}
	byKind := map[string][]snapshot.Object{}
	for _, o := range p.Objects {
		now, err := load.ShowObject(ctx, cn, o)
		if err != nil {
			return err
		}
		if now == "" || now != load.ObjectStatement(o) && p.Part.Replace {
			byKind[o.Kind] = append(byKind[o.Kind], o)
		}
	}
	if err := s.CreatePrograms(ctx, cn, slices.Concat(byKind["function"], byKind["procedure"])); err != nil {
		return err
	}
	for _, grant := range p.Grants {
		g, _ := sqltext.ParseGrant(grant)
		if err := (step{In: g.Database, SQL: grant}).run(ctx, cn); conn.ErrorNumber(err) != 0 {
			s.AddNote(snapshot.Note{Differs: true,
				Text: "a privilege on a replaced routine could not be granted again: " + err.Error(), SQL: grant})
		} else if err != nil {
			return err
		}
	}
	if err := s.CreateViews(ctx, cn, byKind["view"]); err != nil {
		return err
	}
	return s.CreatePrograms(ctx, cn, byKind["event"])
}
