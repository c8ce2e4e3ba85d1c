package topology

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

const newCollation = "utf8mb4_0900_ai_ci"

func oldCollation(t *testing.T) string {
	v, _ := changed(t, having("a")).Fitness.master.variables.Named(VarCollation)
	return v.Value
}

func TestValueThatMyCnfHasGivenUpIsNoMeasure(t *testing.T) {
	rolledOut := together(having("ad"), having("bc", VarCollation, newCollation))
	record := func(server, value string) change {
		return func(c *Case) { c.Chain.GivenUp = []GivenUp{{Server: server, Name: VarCollation, Value: value}} }
	}
	p := changed(t, rolledOut, record("a", oldCollation(t)))
	assert.Empty(t, p.Unlike("b"))
	assert.Len(t, p.Disputed(), 1, "the files are read again")
	assert.Len(t, p.Warnings(), len(changed(t, having("abcd")).Warnings())+1)
	assert.Contains(t, p.describeGivenUp(), "master a still runs with the collation_server")
	assert.Equal(t, []Assignment{{Variable: p.Disputed()[0]}}, p.Replacement("c", "a").CloneAssignments(), "a clone only borrows it")

	assert.Len(t, changed(t, rolledOut, record("a", "koi8r_bin")).Unlike("b"), 1, "the master has another value by now")
	assert.Len(t, changed(t, rolledOut, record("d", oldCollation(t))).Unlike("b"), 1, "that was another master")
}

func TestCarriedValueIsGivenUpWhenTheFormerMasterStartsWithAnother(t *testing.T) {
	carried := together(at("a", func(f *Facts) {
		f.Variables = append(Variables(nil), f.Variables...)
		for i, v := range f.Variables {
			f.Variables[i].Unsaved = v.Name == VarCollation
		}
	}), func(c *Case) {
		c.Chain.Last = &Promotion{From: "c", To: "a", Carried: []Setting{{Name: VarCollation, Value: oldCollation(t)}}}
	})
	p := changed(t, having("ac"), having("bd", VarCollation, newCollation), carried)
	assert.Empty(t, p.GivenUp(), "the former master's files still have it")
	assert.Len(t, p.Unsaved("a"), 1)

	p = changed(t, having("a"), having("bcd", VarCollation, newCollation), carried)
	assert.Equal(t, []GivenUp{{Server: "a", Name: VarCollation, Value: oldCollation(t), Next: newCollation, Ahead: []string{"b", "c", "d"}}},
		p.GivenUp())
	assert.Empty(t, p.Unsaved("a"), "doctor would advise to persist it")
	assert.Empty(t, p.Unlike("b"))
}
