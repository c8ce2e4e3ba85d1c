package summary

import (
	"fmt"

	"github.com/failoverd/failoverd/internal/topology"
)

// channelWarnings returns what the operator must know of the channels that a promotion left behind, before any other task.
func (s Situation) channelWarnings() (text string) {
	for _, c := range s.Seen.ChannelsLeft() {
		text += s.channelWarning(c)
	}
	return text
}

// describeChannel returns what is wrong with a channel from outside the chain.
func (s Situation) describeChannel(c topology.OutsideChannel) string {
	if c.Replaced {
		return fmt.Sprintf("%s still has %s.", c.Server, c)
	}
	return fmt.Sprintf("Master %s does not receive from %s.", s.Seen.Chain.Master(), c)
}

// channelWarning returns what the operator must know about a channel at an old master before starting or rebuilding it, with a trailing
// space. MySQL starts every channel at startup, even on a read-only server. failoverd starts only the default one.
func (s Situation) channelWarning(c topology.OutsideChannel) string {
	server, _ := s.Seen.Chain.Server(c.Server)
	switch {
	case server.Seat == topology.Master || s.Seen.ChannelLost(c):
	case !s.Seen.Up(c.Server):
		return fmt.Sprintf("Before %s starts, put skip_replica_start = ON into its my.cnf, until %s is removed there: else it applies "+
			"transactions from outside and is quarantined. ", c.Server, c)
	case server.Standing == topology.Quarantined:
		return fmt.Sprintf("Before you rebuild %s, remove %s there, as said below: its rebuild then needs no --accept-data-loss for that. ",
			c.Server, c)
	}
	return ""
}

// taskForChannel returns the task of starting, moving or removing a replication channel from outside the chain.
func (s Situation) taskForChannel(c topology.OutsideChannel) Task {
	master, lost := s.Seen.Chain.Master(), s.Seen.ChannelLost(c)
	if c.Server == master && !lost {
		return Task{Needed: true, Command: c.StartSQL(), Text: fmt.Sprintf(`Master %s has %s, and does not receive from it. There, run "%s", `+
			`and look at SHOW REPLICA STATUS. If it is no longer needed: "%s".`, master, c, c.StartSQL(), c.RemoveSQL())}
	}
	if c.Replaced {
		return Task{Needed: true, Command: c.RemoveSQL(),
			Text: fmt.Sprintf(`%s still has %s. There, run "%s". If its host is lost, remove %[1]s `+
				`from the inventory.`, c.Server, c, c.RemoveSQL())}
	}
	t := Task{Needed: true, Command: c.Setup + "; " + c.StartSQL()}
	t.Text = fmt.Sprintf(`Master %s does not replicate from outside as %s did: %s was left behind. To attach it, fill in the words in <> and `+
		`run at %[1]s: "%[4]s". `, master, c.Server, c, t.Command)
	if lost {
		t.Text += "If it is no longer needed, run only the first statement: status then says how to remove it."
	} else {
		t.Text += fmt.Sprintf(`Afterwards, or if it is no longer needed, run at %s: "%s". If its host is lost, remove %[1]s from the inventory.`,
			c.Server, c.RemoveSQL())
	}
	return t
}
