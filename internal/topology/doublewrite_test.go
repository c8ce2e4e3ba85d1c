package topology

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func cloned(name string, c Clone) change {
	c.State, c.Begun = CloneCompleted, "May"
	return at(name, func(f *Facts) { f.Clone = &c })
}

func TestCrashIsDoubtedUnlessNewDoublewriteFilesWereSeenAfterTheClone(t *testing.T) {
	recorded := func(clone, crash string) change {
		return listed("b", func(s *Server) { s.CleanClone, s.DoubtedCrash = clone, crash })
	}
	crashed := cloned("b", Clone{Crashed: "July"})
	for fact, c := range map[string]struct {
		is      change
		doubted bool
	}{
		"no crash":                         {cloned("b", Clone{}), false},
		"an earlier release has cloned it": {crashed, true},
		"the files were removed":           {together(crashed, recorded("May", "")), false},
		"only after an earlier clone":      {together(crashed, recorded("April", "")), true},
		"only after the crash":             {cloned("b", Clone{Crashed: "July", NewDoublewrite: true}), true},
		"it was compared since":            {together(crashed, recorded("", "July")), false},
		"it has crashed again since":       {together(crashed, recorded("", "June")), true},
	} {
		p := changed(t, c.is)
		found, _ := p.Findings()
		assert.Equal(t, c.doubted, p.Barred("b", AsMaster) != nil, fact)
		assert.Equal(t, c.doubted, found.Servers["b"].Doubt != nil && found.Servers["b"].DoubtedCrash == "July", fact)
	}
}

func TestMasterKeepsItsRoleAfterSuchACrashAndAPersonIsTold(t *testing.T) {
	crashed := cloned("a", Clone{Crashed: "July"})
	found, _ := changed(t, crashed).Findings()

	a := found.Servers["a"]
	p := changed(t, crashed, listed("a", func(s *Server) { s.Doubt, s.DoubtedCrash = a.Doubt, a.DoubtedCrash }))

	assert.Nil(t, p.Barred("a", AsMaster))
	assert.Equal(t, Alert, p.Judge().Action)
	assert.Contains(t, p.Judge().Why, "master a may have wrong rows")
}
