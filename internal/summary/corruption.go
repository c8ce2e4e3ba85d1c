package summary

import "github.com/failoverd/failoverd/internal/promote"

// taskForCorruption returns the task for a server whose data InnoDB has found damaged.
func (s Situation) taskForCorruption(name string) Task {
	product := s.Seen.Chain.Product
	if name != s.Seen.Chain.Master() {
		if t := s.taskToRebuild(name, "Check the disk and the memory of "+name+"."); t.Needed {
			return t
		}
		return commandTask("server rebuild "+product+" "+name+" --dry-run", "%[2]s needs a rebuild, and %[1]s says what is in its way.", name)
	}
	if r := s.firstAccepted(promote.Request{Verb: promote.VerbSwitchover}); r != nil {
		return requestTask(r, "Let another server take over: %s. Then check the disk and the memory of %s, and rebuild it.", name)
	}
	return commandTask("switchover "+product+" --dry-run",
		"Another server must take over from %[2]s, and %[1]s says what is in its way.", name)
}
