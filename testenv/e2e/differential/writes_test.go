package differential

import (
	"fmt"
	"strings"
)

// write changes some rows of a table.
func (w *site) write(t *table) {
	some, c := fmt.Sprintf(" WHERE n %% %d = %d", 7+w.IntN(20), w.IntN(7)), pick(w.dice, t.columns...)
	update, old := "UPDATE IGNORE "+t.name+" SET ", 1+w.IntN(t.last)
	switch kind := w.IntN(12); {
	case kind < 2:
		w.insert(t, 1+w.IntN(20))
	case kind == 2:
		w.try("DELETE FROM " + t.name + some)
	case kind == 3:
		w.try(w.rows("REPLACE", t, old, min(old+3, t.last)))
	case kind == 4:
		w.try(w.rows("INSERT IGNORE", t, old, min(old+3, t.last)) + " ON DUPLICATE KEY UPDATE " + c.name + " = " + w.value(c))
	case kind == 5: // the row gets another key
		t.last++
		w.try(fmt.Sprintf("%sid = %s, n = %d WHERE n = %d", update, t.key.id(w.dice, t.last), t.last, old))
	case kind < 8 && t.key.folds: // the key has other bytes, and is equal
		w.try(update + "id = " + pick(w.dice, "UPPER(id)", "LOWER(id)", "REPLACE(id, 'ne', 'né')") + some)
	case kind < 10 && !t.partitioned: // two rows exchange their unique values
		other := 1 + w.IntN(t.last)
		w.try(fmt.Sprintf("SELECT MAX(IF(n = %d, u, NULL)), MAX(IF(n = %d, u, NULL)) INTO @a, @b FROM %s", old, other, t.name),
			fmt.Sprintf("%su = NULL WHERE n = %d", update, old), fmt.Sprintf("%su = @a WHERE n = %d", update, other),
			fmt.Sprintf("%su = @b WHERE n = %d", update, old))
	case c.sql == "JSON":
		w.try(fmt.Sprintf("%s%s = JSON_REMOVE(JSON_REPLACE(%[2]s, '$.a', %d), '$.list[0]')%s", update, c.name, w.IntN(99), some))
	default:
		w.try(update + c.name + " = " + w.value(c) + some)
	}
}

// transaction writes to several tables, in one of the forms that the binary log can have, and takes some of it back.
func (w *site) transaction() {
	tables := w.where(func(t *table) bool { return t.engine == "InnoDB" })
	setting := pick(w.dice, "", "", "", "", "binlog_transaction_compression = ON", "binlog_row_value_options = PARTIAL_JSON",
		"binlog_rows_query_log_events = ON", "binlog_row_image = "+pick(w.dice, "MINIMAL", "NOBLOB"))
	if variable, _, is := strings.Cut(setting, " = "); is {
		w.must("SET @before = @@"+variable, "SET "+setting)
		defer w.must("SET " + variable + " = @before")
	}
	w.must("BEGIN")
	w.write(pick(w.dice, tables...))
	w.must("SAVEPOINT half")
	w.write(pick(w.dice, tables...))
	if w.oneIn(3) {
		w.must("ROLLBACK TO half")
	}
	w.write(pick(w.dice, tables...))
	w.must(pick(w.dice, "COMMIT", "COMMIT", "COMMIT", "ROLLBACK"))
}

func (w *site) insert(t *table, count int) {
	t.last += count
	w.try(w.rows("INSERT IGNORE", t, t.last-count+1, t.last))
}

// rows is a statement with new values for the rows from one number to another.
func (w *site) rows(verb string, t *table, first, last int) string {
	var names, rows []string
	for n := first; n <= last; n++ {
		var values []string
		names = nil
		add := func(name, value string) { names, values = append(names, name), append(values, value) }
		add("n", fmt.Sprint(n))
		add("id", t.key.id(w.dice, n))
		if t.key.part != nil {
			add("part", t.key.part(w.dice, n))
		}
		if !t.partitioned {
			add("u", pick(w.dice, fmt.Sprint(n), fmt.Sprint(n), "NULL"))
		}
		if t.parent != nil {
			add("parent", fmt.Sprintf("(SELECT MIN(id) FROM %s WHERE id >= %d)", t.parent.name, w.IntN(t.parent.last)))
		}
		for _, c := range t.columns {
			add(c.name, w.value(c))
		}
		rows = append(rows, "("+strings.Join(values, ", ")+")")
	}
	return fmt.Sprintf("%s INTO %s (%s) VALUES %s", verb, t.name, strings.Join(names, ", "), strings.Join(rows, ", "))
}

func (w *site) value(c column) string {
	if c.nullable && w.oneIn(7) {
		return "NULL"
	}
	return c.value(w.dice)
}
