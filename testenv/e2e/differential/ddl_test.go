package differential

import (
	"fmt"
	"slices"
)

// alter changes the definition of a table, puts another in its place, or defines a stored program anew.
func (w *site) alter(t *table) {
	switch {
	case w.oneIn(6):
		w.defineProgram(w.IntN(len(storedPrograms)))
	case t.partitioned && w.oneIn(3):
		w.alterPartition(t)
	case !t.related && w.oneIn(2):
		w.replace(t)
	default:
		w.alterColumns(t)
	}
}

func (w *site) alterColumns(t *table) {
	alter, at := "ALTER TABLE "+t.name+" ", w.IntN(len(t.columns))
	switch c := &t.columns[at]; w.IntN(10) {
	case 0, 1, 2: // instant, where the server can
		added, definition := w.newColumn()
		if !(t.partitioned && added.spatial()) && w.try(alter+"ADD "+definition+pick(w.dice, "", " FIRST", " AFTER n")) {
			t.columns = append(t.columns, added)
		}
	case 3:
		if len(t.columns) > 2 && w.try(alter+"DROP "+c.name+pick(w.dice, "", ", ALGORITHM = COPY")) {
			t.columns = slices.Delete(t.columns, at, at+1)
		}
	case 4:
		if name := w.newName("c"); w.try(alter + "RENAME COLUMN " + c.name + " TO " + name) {
			c.name = name
		}
	case 5:
		if w.try(alter + "MODIFY " + c.name + " " + c.sql + " NULL" + pick(w.dice, " FIRST", " AFTER n")) {
			c.nullable = true
		}
	case 6:
		w.try(alter + "ADD " + w.generatedColumn())
	case 7:
		w.try(alter + "ADD INDEX " + w.newName("i") + pick(w.dice, " (n)", " (n DESC)", " ((n + 1))", " (n) INVISIBLE"))
	case 8:
		w.try(alter + "CONVERT TO CHARACTER SET utf8mb4 COLLATE " + pick(w.dice, "utf8mb4_0900_ai_ci", "utf8mb4_unicode_ci"))
	default:
		w.try(pick(w.dice, alter+"FORCE", alter+"MODIFY n BIGINT NOT NULL", "OPTIMIZE TABLE "+t.name))
	}
}

// alterPartition removes rows without a row event, and leaves the definition as it is.
func (w *site) alterPartition(t *table) {
	if w.oneIn(2) {
		w.try("ALTER TABLE " + t.name + " TRUNCATE PARTITION p1")
		return
	}
	w.try("CREATE TABLE shop.spare LIKE "+t.name, "ALTER TABLE shop.spare REMOVE PARTITIONING",
		"ALTER TABLE "+t.name+" EXCHANGE PARTITION p0 WITH TABLE shop.spare")
	w.must("DROP TABLE IF EXISTS shop.spare")
}

// replace gives the table's name to other rows, or its rows another name.
func (w *site) replace(t *table) {
	switch w.IntN(7) {
	case 0:
		w.must("TRUNCATE " + t.name)
		w.insert(t, 20)
	case 1:
		name := w.newTableName()
		w.must("RENAME TABLE " + t.name + " TO " + name)
		t.name = name
	case 2:
		if other := pick(w.dice, w.where(func(t *table) bool { return !t.related })...); other != t {
			w.must(fmt.Sprintf("RENAME TABLE %s TO shop.spare, %s TO %[1]s, shop.spare TO %[2]s", t.name, other.name))
			t.name, other.name = other.name, t.name
		}
	case 3: // as a tool for online schema changes does: the same definition has other rows
		if !w.try("CREATE TABLE shop.ghost LIKE " + t.name) { // refused for partitions in the system tablespace
			return
		}
		w.try(w.rows("INSERT IGNORE", &table{name: "shop.ghost", key: t.key, columns: t.columns, partitioned: t.partitioned}, 1, 30))
		w.must(fmt.Sprintf("RENAME TABLE %s TO shop.spare, shop.ghost TO %[1]s", t.name), "DROP TABLE shop.spare")
	case 4:
		w.must("DROP TABLE " + t.name)
		w.tables = w.where(func(other *table) bool { return other != t })
		w.createAny(w.IntN(4))
	case 5:
		w.try("CREATE TABLE " + w.newTableName() + " AS SELECT id, n FROM " + t.name)
	default:
		if engine := pick(w.dice, w.engines...); !t.partitioned && w.try("ALTER TABLE "+t.name+" ENGINE = "+engine) {
			t.engine = engine
		}
	}
}

// storedPrograms each take a number, which tells their versions apart.
var storedPrograms = []struct{ kind, name, body string }{
	{"FUNCTION", "shop.taxed", "(x INT) RETURNS BIGINT DETERMINISTIC RETURN x * %d"},
	{"PROCEDURE", "blog.tidy", "(IN x INT) BEGIN /* größe; */ DELETE FROM shop.audit WHERE n = x; SELECT 'a;b', %d; END"},
	{"VIEW", "shop.sales", " AS SELECT o.id, c.n + %d AS score FROM shop.orders o JOIN shop.customers c ON c.id = o.parent"},
	{"VIEW", "blog.best", " AS SELECT id FROM shop.sales WHERE score > %d"},
	{"TRIGGER", "shop.audited", " AFTER INSERT ON shop.orders FOR EACH ROW INSERT INTO shop.audit VALUES (NEW.n, 'order %d')"},
	{"TRIGGER", "shop.numbered", " BEFORE INSERT ON shop.items FOR EACH ROW SET NEW.u = NEW.u + 1000 * %d"},
}

func (w *site) defineProgram(kind int) {
	p := storedPrograms[kind]
	w.must("DROP "+p.kind+" IF EXISTS "+p.name, "CREATE "+p.kind+" "+p.name+fmt.Sprintf(p.body, w.IntN(99)))
}
