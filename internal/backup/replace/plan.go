package replace

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
)

// placement is the plan that moves a partial restore's loaded work tables into place. Its first change of a table in use is its commit
// point, and each step can be repeated. The plan is stored on the server, so that the next restore can complete it.
type placement struct {
	Part  restore.Selection `json:"part"`
	Moves []tableMove       `json:"moves"`
	// Neighbours are the other tables that are locked during the move: parents, children, and tables that were renamed by hand.
	Neighbours []snapshot.TableID `json:"neighbours"`
	Before     []step             `json:"before"` // run before the first RENAME TABLE
	After      []step             `json:"after"`  // run after the last
	Triggers   []snapshot.Object  `json:"triggers"`
	// Unlocked are the steps that MySQL refuses under LOCK TABLES.
	Unlocked []step `json:"unlocked,omitempty"`
	// Objects are views, routines and events. They are created after the tables are unlocked.
	Objects []snapshot.Object `json:"objects"`
	// Grants give the replaced routines their privileges again.
	Grants []string `json:"grants,omitempty"`
	// Examined is that of the snapshot's schema. It decides whether an object that the server refuses is a loss.
	Examined bool `json:"examined,omitempty"`
	// Notes tell the operator what is not restored or is lost. They are reported before the server is changed.
	Notes []snapshot.Note `json:"notes"`

	databases []snapshot.Database                 // the missing databases, under the names that they get
	work      map[snapshot.TableID]snapshot.Table // the work tables, by their names in the backup
	keys      []foreignKey                        // the keys between a restored table and another table
}

// tableMove renames a table from Work, its temporary name, to To. Kept is the new name of the table that is at To now, if there is one.
type tableMove struct {
	Work snapshot.TableID `json:"work"`
	To   snapshot.TableID `json:"to"`
	Kept snapshot.TableID `json:"kept,omitzero"`
	// Former is the existing table that the restored table replaces, if any, by its name before the move.
	Former snapshot.TableID `json:"former,omitzero"`
	// Own is set if the rows of Work are copied to To instead, so that they are logged under that name.
	Own *ownName `json:"own,omitempty"`
}

// step is one repeatable statement in the plan that moves restored tables into place. Of names the object that it changes. Done is the
// MySQL error number that means the statement has run before.
type step struct {
	Of   string `json:"of"`
	SQL  string `json:"sql"`
	Done uint16 `json:"done,omitempty"`
	// In is the default database of the statement. It is empty in a plan of release 0.4.0.
	In string `json:"in,omitempty"`
	// Broken is true if the statement makes a key that did not fit at the restored point, so that a refusal is no loss.
	Broken bool `json:"broken,omitempty"`
}

// alterStep returns the step that alters a table.
func alterStep(id snapshot.TableID, clauses string, done uint16) step {
	return step{Of: "table " + id.String(), In: id.Database, SQL: fmt.Sprintf(alterSQL, sqltext.Identifier(id.Name), clauses), Done: done}
}

// renameStep returns the one RENAME TABLE that moves the table into place. present are the server's tables.
func (m tableMove) renameStep(present map[snapshot.TableID]bool) step {
	names := sqltext.Identifiers([]string{m.Work.Name, m.To.Name}, " TO ")
	if m.Kept.Name != "" && hasKey(present, m.To) {
		names = sqltext.Identifiers([]string{m.To.Name, m.Kept.Name}, " TO ") + ", " + names
	}
	return step{In: m.To.Database, SQL: fmt.Sprintf(renameSQL, names)}
}

// planner builds the plan that moves a partial restore's tables into a server in use.
type planner struct {
	*placement
	job  restore.Job
	live catalog // the server's existing schema
	// restored has the definitions of the job's tables, and triggers their triggers, by the tables' names in the backup.
	restored map[snapshot.TableID]sqltext.Definition
	triggers map[snapshot.TableID][]snapshot.Object
	objects  []snapshot.Object // the job's objects, rewritten if a database is copied
	// successor maps an existing table to the restored table that replaces it, and keptAs maps it to its name afterwards.
	successor, keptAs map[snapshot.TableID]snapshot.TableID
	given             map[ownedName]bool // names that the plan uses
	copied            int64              // the bytes of the tables that are copied while they are locked
	refilled          extents            // the sizes of the tables that are refilled while they are locked
}

// planPlacement plans how the job's tables are moved into a server in use, whose existing schema is in live. It fails if they cannot be
// moved. now goes into the new names of replaced tables.
func planPlacement(job restore.Job, part restore.Selection, live catalog, now time.Time) (*placement, error) {
	p := planner{placement: &placement{Part: part, work: map[snapshot.TableID]snapshot.Table{}}, job: job, live: live,
		restored: map[snapshot.TableID]sqltext.Definition{}, triggers: map[snapshot.TableID][]snapshot.Object{},
		successor: map[snapshot.TableID]snapshot.TableID{}, keptAs: map[snapshot.TableID]snapshot.TableID{}, given: map[ownedName]bool{}}
	p.Examined = job.Schema.Examined
	if err := p.parseJob(); err != nil {
		return nil, err
	}
	if err := checkNamesFree(sortedIDs(p.restored), part, live.isView); err != nil {
		return nil, err
	}
	if err := p.checkCopy(); err != nil {
		return nil, err
	}
	taken := p.planMoves(now)
	if err := p.findRenamed(); err != nil {
		return nil, err
	}
	for _, former := range sortedIDs(p.successor) {
		p.noteLostChanges(former, p.successor[former])
	}
	p.planOwnNames(taken)
	p.detachReplaced()
	if err := p.repointChildren(); err != nil {
		return nil, err
	}
	for i, t := range job.Schema.Tables {
		p.planWorkTable(t, p.Moves[i])
		p.planForeignKeys(t.ID())
		p.planTriggers(t.ID())
	}
	p.planObjects()
	p.noteRelatedTables()
	p.noteSettings()
	return p.placement, nil
}

// checkNamesFree refuses to restore tables to names that are taken, unless the selection replaces tables.
func checkNamesFree(tables []snapshot.TableID, part restore.Selection, isView map[snapshot.TableID]bool) error {
	var taken []snapshot.TableID
	for _, id := range tables {
		to := part.Destination(id)
		if view, there := isView[to]; view {
			return fmt.Errorf("%s is a view here: rename or drop it, or restore the table under another name", to)
		} else if there && !part.Replace {
			taken = append(taken, to)
		}
	}
	if len(taken) > 0 {
		return &restore.ExistsError{Tables: taken}
	}
	return nil
}

// parseJob parses the job's tables and finds their triggers.
func (p *planner) parseJob() (err error) {
	for _, t := range p.job.Schema.Tables {
		if p.restored[t.ID()], err = sqltext.ParseDefinition(t.Create); err != nil {
			return fmt.Errorf("table %s: %w", t.ID(), err)
		}
	}
	p.objects = slices.Clone(p.job.Schema.Objects)
	copied := p.Part.Renames() && p.Part.As.Name == ""
	if copied {
		p.copyObjects()
	}
	for _, o := range p.objects {
		if o.Kind == "trigger" {
			table, err := tableOfTrigger(o)
			if err != nil {
				return err
			}
			if copied {
				table.Database = p.Part.Databases[0]
			}
			p.triggers[table] = append(p.triggers[table], o)
		}
	}
	return nil
}

// planMoves assigns each table its work table, and gives each existing table that is replaced a new name, which contains the time
// now. It returns the names that are taken.
func (p *planner) planMoves(now time.Time) map[snapshot.TableID]bool {
	for _, d := range p.job.Schema.Databases {
		if to := p.Part.Destination(snapshot.TableID{Database: d.Name}).Database; !slices.Contains(p.live.databases, to) {
			p.databases = append(p.databases, snapshot.Database{Name: to, Create: createDatabaseAs(d, to)})
		}
	}
	taken := maps.Clone(p.live.isView)
	for _, t := range p.job.Schema.Tables { // a backup that was taken during an undo has work tables too
		taken[p.Part.Destination(t.ID())] = false
	}
	for _, t := range p.job.Schema.Tables {
		to := p.Part.Destination(t.ID())
		m := tableMove{Work: freeWorkTable(to, taken), To: to}
		taken[m.Work] = false
		if _, there := p.live.isView[to]; there {
			// The name leaves room for _chk_N, which the server appends for the checks that it has named.
			base := truncate(to.Name, 26) + "_replaced_" + now.UTC().Format("20060102_150405")
			m.Kept = snapshot.TableID{Database: to.Database, Name: base}
			for n := 2; hasKey(taken, m.Kept); n++ {
				m.Kept.Name = fmt.Sprintf("%s_%d", base, n)
			}
			m.Former, taken[m.Kept], p.successor[to], p.keptAs[to] = to, false, to, m.Kept
			p.note(fmt.Sprintf("the former %s is kept as %s, without its foreign keys and triggers. It has what was written after the "+
				"restored point. Drop it when you no longer need that", to, m.Kept),
				fmt.Sprintf(useSQL+"; "+dropTableSQL, sqltext.Identifier(to.Database), sqltext.Identifier(m.Kept.Name)))
		}
		p.Moves = append(p.Moves, m)
	}
	return taken
}

// findRenamed finds the tables that an operator has renamed to make room for the restore. It recognizes them by their triggers, constraint
// names and children's keys, which RENAME TABLE carries along. A new name that does not contain the old one may be meant to stay, so that
// case needs the option Selection.Replace.
func (p *planner) findRenamed() error {
	if p.Part.Renames() {
		return nil
	}
	inBackup := map[snapshot.TableID]bool{}
	for _, t := range slices.Concat(p.job.Schema.Tables, p.job.Others) {
		inBackup[t.ID()] = true
	}
	heirs := map[snapshot.TableID]snapshot.TableID{}
	for _, id := range sortedIDs(p.restored) {
		for _, name := range p.ownedNamesOf(id) {
			if o, there := p.live.owners[name]; there {
				heirs[o.table] = id
			}
		}
	}
	for _, k := range p.childKeysInBackup() {
		if now, there := p.liveKey(k); there {
			heirs[now.Parent] = k.Parent
		}
	}
	for _, heir := range sortedIDs(heirs) {
		id := heirs[heir]
		if inBackup[heir] || !hasKey(p.live.isView, heir) || hasKey(p.live.isView, id) {
			continue
		}
		if !p.Part.Replace && !strings.Contains(heir.Name, id.Name) {
			return &restore.RenamedError{Table: id, To: heir}
		}
		p.successor[heir], p.keptAs[heir], p.Neighbours = id, heir, append(p.Neighbours, heir)
		p.Moves[slices.IndexFunc(p.Moves, func(m tableMove) bool { return m.To == id })].Former = heir
		p.note(fmt.Sprintf("%s is the former %s: its foreign keys and triggers are removed, and its children refer to %s again",
			heir, id, id), "")
	}
	return nil
}

// ownedNamesOf returns the names of a restored table's foreign keys, checks and triggers.
func (p *planner) ownedNamesOf(id snapshot.TableID) (names []ownedName) {
	for _, k := range foreignKeys(id, p.restored[id]) {
		names = append(names, ownedAs(kindForeignKey, id.Database, k.Name))
	}
	for _, item := range p.restored[id].Items {
		if name, _ := sqltext.CutCheck(item); name != "" {
			names = append(names, ownedAs(kindCheck, id.Database, name))
		}
	}
	for _, o := range p.triggers[id] {
		names = append(names, ownedAs(kindTrigger, id.Database, o.Name))
	}
	return names
}

// childKeysInBackup returns the backup's foreign keys that lead from tables which are not restored to restored ones.
func (p *planner) childKeysInBackup() (keys []foreignKey) {
	for _, t := range p.job.Others {
		d, _ := sqltext.ParseDefinition(t.Create) // one that cannot be read only lacks a note
		keys = append(keys, slices.DeleteFunc(foreignKeys(t.ID(), d), func(k foreignKey) bool { return !hasKey(p.restored, k.Parent) })...)
	}
	return keys
}

// liveKey returns the foreign key that the server's existing table has on the same columns as k, and preferably to the same parent.
func (p *planner) liveKey(k foreignKey) (found foreignKey, there bool) {
	for _, now := range foreignKeys(k.Child, p.live.definitions[k.Child]) {
		if slices.Equal(now.Columns, k.Columns) && (now.Parent == k.Parent || now.Name == k.Name) {
			found, there = now, true
		}
	}
	return found, there
}

// detachReplaced plans to drop the foreign keys and triggers of the replaced tables. The keys would still restrict or cascade changes of
// the parents, and the restored tables need the names. They go while the tables have the names that replication filters know.
func (p *planner) detachReplaced() {
	for _, id := range sortedIDs(p.keptAs) {
		for _, k := range foreignKeys(id, p.live.definitions[id]) {
			p.Before = append(p.Before, p.dropKeyStep(k))
			p.Neighbours = append(p.Neighbours, k.Parent)
			k.Child = p.successor[id]
			if parent, replaced := p.successor[k.Parent]; replaced {
				k.Parent = parent
			}
			then := slices.DeleteFunc(foreignKeys(k.Child, p.restored[k.Child]),
				func(b foreignKey) bool { return !slices.Equal(b.Columns, k.Columns) })
			if slices.ContainsFunc(p.job.Notes, func(n snapshot.Note) bool { return n.Of == "table "+k.Child.String() && n.Key == k.Name }) {
				continue // the temporary server has refused it, and that note has the reason
			}
			if len(then) == 0 {
				p.note(fmt.Sprintf("%s loses the foreign key %s, which it did not have at the restored point", k.Child, k.Name), k.addSQL())
			} else if !slices.ContainsFunc(then, k.isEquivalent) {
				p.note(fmt.Sprintf("%s loses the later form of the foreign key %s", k.Child, k.Name),
					fmt.Sprintf(alterSQL, k.Child.Quoted(), "DROP FOREIGN KEY "+sqltext.Identifier(then[0].Name))+"; "+k.addSQL())
			}
		}
	}
	byName := func(a, b ownedName) int {
		return cmp.Or(cmp.Compare(a.database, b.database), cmp.Compare(a.name, b.name))
	}
	for _, name := range slices.SortedFunc(maps.Keys(p.live.triggers), byName) {
		o := p.live.owners[name]
		to, replaced := p.successor[o.table]
		if !replaced {
			continue
		}
		p.Before = append(p.Before, step{Of: "trigger " + name.database + "." + o.name, Done: errNoTrigger,
			In: name.database, SQL: "DROP TRIGGER " + sqltext.Identifier(o.name)})
		now := snapshot.Object{Database: name.database, Name: o.name, Create: p.live.triggers[name]}
		if _, err := tableOfTrigger(now); err == nil {
			now = triggerAs(now, o.name, to)
		}
		if !slices.ContainsFunc(p.triggers[to], func(b snapshot.Object) bool { return b.Create == now.Create }) {
			p.note(fmt.Sprintf("trigger %s.%s is dropped: %s did not have it in this form at the restored point", name.database, o.name, to),
				createWithUse(now))
		}
	}
}

// nameAfterRename returns a constraint's name after RENAME TABLE. MySQL renames one that begins with the table's name and mark, such
// as "_ibfk_".
func nameAfterRename(name, mark string, from, to snapshot.TableID) string {
	if rest, generated := strings.CutPrefix(name, from.Name+mark); generated {
		return to.Name + mark + rest
	}
	return name
}

// repointChildren plans to point the foreign keys of child tables at the restored tables. After RENAME TABLE they would refer to the
// replaced ones.
func (p *planner) repointChildren() error {
	for _, child := range sortedIDs(p.live.definitions) {
		if hasKey(p.keptAs, child) {
			continue
		}
		for _, k := range foreignKeys(child, p.live.definitions[child]) {
			if hasKey(p.successor, k.Parent) || !p.Part.Renames() && hasKey(p.restored, k.Parent) {
				if err := p.repoint(k); err != nil {
					return err
				}
			}
		}
	}
	for _, k := range p.childKeysInBackup() {
		if _, there := p.liveKey(k); !there && !p.Part.Renames() && hasKey(p.live.isView, k.Child) {
			p.note(fmt.Sprintf("%s referred to %s at the restored point, and has lost that foreign key since", k.Child, k.Parent), k.addSQL())
		}
	}
	return nil
}

// dropKeyStep returns the step that drops a foreign key of an existing table. An index that the server made for the key would be built
// again for a new key. One that was renamed is left alone.
func (p *planner) dropKeyStep(k foreignKey) step {
	changes := []string{"DROP FOREIGN KEY " + sqltext.Identifier(k.Name)}
	for _, item := range p.live.definitions[k.Child].Items {
		if name := sqltext.KeyName(item); name != "" && strings.HasPrefix(item, "KEY "+name+" ("+sqltext.Identifier(k.Columns[0])) {
			changes = append(changes, "RENAME INDEX "+name+" TO "+name)
		}
	}
	return alterStep(k.Child, strings.Join(changes, ", ")+inPlace, errNothingToDrop)
}

// repoint plans for one key of a child that stays. Its parent is replaced, or was dropped and comes back.
func (p *planner) repoint(k foreignKey) error {
	child := p.live.definitions[k.Child]
	to, replaced := p.successor[k.Parent]
	former, known := p.live.definitions[k.Parent]
	broken := known && k.whyIncompatible(child, former) != ""
	if replaced {
		k.Parent = to
	}
	drop := p.dropKeyStep(k)
	p.Neighbours = append(p.Neighbours, k.Child)
	switch why := k.whyIncompatible(child, p.restored[k.Parent]); {
	case why != "" && broken: // MySQL enforces a half converted key, so a table that nobody asked for loses something
		p.Before = append(p.Before, drop)
		p.noteSkipped(k.String(), why+". Make both tables fit, then add it", k.addSQL())
	case why != "" && !replaced && p.wasBroken(k):
		p.Before, p.Notes = append(p.Before, drop), append(p.Notes, brokenKeyNote(k.String(), why, k.addSQL()))
	case why != "":
		return fmt.Errorf("%s would not fit the restored table, for %s: restore %s too, drop the key first, "+
			"or restore the table under another name", k, why, k.Child)
	case replaced:
		p.After = append(p.After, drop)
		p.planAddForeignKey(k, false)
	default: // the key finds its parent again by the name
		p.keys = append(p.keys, k)
	}
	return nil
}

// planAddForeignKey adds a step that creates foreign key k after the tables are restored. broken is for step.Broken.
func (p *planner) planAddForeignKey(k foreignKey, broken bool) {
	add := alterStep(k.Child, k.addClause()+inPlace, errKeyNameTaken)
	add.Of, add.Broken = k.String(), broken
	p.After, p.Neighbours = append(p.After, add), append(p.Neighbours, k.Child, k.Parent)
	if !p.Part.Renames() && hasKey(p.restored, k.Child) != hasKey(p.restored, k.Parent) {
		p.keys = append(p.keys, k)
	}
}

// freeName returns name for a constraint or trigger of a restored table, with a number appended if another table keeps that name.
func (p *planner) freeName(kind string, table snapshot.TableID, name string) string {
	free := name
	for n := 2; ; n++ {
		owned := ownedAs(kind, table.Database, free)
		if o, there := p.live.owners[owned]; !p.given[owned] && (!there || hasKey(p.keptAs, o.table)) {
			p.given[owned] = true
			break
		}
		free = fmt.Sprintf("%s_%d", truncate(name, 60), n)
	}
	if free != name && !p.Part.Renames() {
		p.note(fmt.Sprintf("%s %s of %s is named %s, for another table has that name", strings.ToLower(kind), name, table, free), "")
	}
	return free
}

// planForeignKeys plans a restored table's own foreign keys. A copy under another name gets no keys to tables in use: they would block
// deletes there, or cascade into the copy.
func (p *planner) planForeignKeys(id snapshot.TableID) {
	for _, k := range foreignKeys(id, p.restored[id]) {
		broken := p.wasBroken(k)
		parent, known := p.restored[k.Parent]
		if !known {
			parent, known = p.live.definitions[k.Parent]
		}
		k.Child = p.Part.Destination(id)
		k.Name = p.freeName(kindForeignKey, k.Child, truncate(nameAfterRename(k.Name, "_ibfk_", id, k.Child), 64))
		switch {
		case hasKey(p.restored, k.Parent):
			k.Parent = p.Part.Destination(k.Parent)
		case p.Part.Renames():
			p.note(fmt.Sprintf("the copy %s has no foreign key to %s, so that it does not restrict that table", k.Child, k.Parent), k.addSQL())
			continue
		case !hasKey(p.live.isView, k.Parent):
			p.note(fmt.Sprintf("%s refers to %s, which this server does not have: it takes no rows that refer to it until that table is "+
				"restored too", k.Child, k.Parent), "")
		case known:
			if why := k.whyIncompatible(p.restored[id], parent); why != "" && broken {
				p.Notes = append(p.Notes, brokenKeyNote(k.String(), why, k.addSQL()))
				continue
			} else if why != "" {
				p.noteSkipped(k.String(), why, k.addSQL())
				continue
			}
		}
		p.planAddForeignKey(k, broken)
	}
}

// planTriggers plans a restored table's triggers. The copy of a single table gets none, because they would write to tables in use.
func (p *planner) planTriggers(id snapshot.TableID) {
	to := p.Part.Destination(id)
	for _, o := range p.triggers[id] {
		o = triggerAs(o, p.freeName(kindTrigger, to, o.Name), to)
		if p.Part.As.Name != "" {
			p.note(fmt.Sprintf("the copy %s has no trigger %s, so that a change of it changes nothing else", to, o.Name), createWithUse(o))
			continue
		}
		o.DatabaseCollation = "" // the database cannot be altered while tables are locked
		p.Triggers = append(p.Triggers, o)
	}
}

// note adds a message for the operator to the plan. statement is SQL that the operator may run, or "".
func (p *planner) note(text, statement string) {
	p.Notes = append(p.Notes, snapshot.Note{Text: text, SQL: strings.ToValidUTF8(statement, "?")})
}

// noteSkipped notes an object that the server would refuse, so that the restore will be incomplete.
func (p *planner) noteSkipped(what, why, statement string) {
	p.Notes = append(p.Notes, snapshot.Note{Of: what, Differs: true, Text: what + " cannot be made: " + why,
		SQL: strings.ToValidUTF8(statement, "?")})
}

// createWithUse returns USE and the object's CREATE statement, for an operator to run.
func createWithUse(o snapshot.Object) string {
	return "USE " + sqltext.Identifier(o.Database) + "; " + o.Create
}

func hasKey[V any](m map[snapshot.TableID]V, id snapshot.TableID) bool {
	_, there := m[id]
	return there
}

func sortedIDs[V any](m map[snapshot.TableID]V) []snapshot.TableID {
	return slices.SortedFunc(maps.Keys(m), func(a, b snapshot.TableID) int {
		return cmp.Or(cmp.Compare(a.Database, b.Database), cmp.Compare(a.Name, b.Name))
	})
}

// truncate shortens name to at most the given number of characters.
func truncate(name string, most int) string {
	runes := []rune(name)
	return string(runes[:min(len(runes), most)])
}
