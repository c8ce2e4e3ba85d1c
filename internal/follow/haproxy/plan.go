package haproxy

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/follow/wire"
)

// slot is a "server" line of an HAProxy backend. Its address is set at runtime.
type slot struct {
	name      string
	address   netip.AddrPort
	maint     bool // gets no new sessions
	drain     bool // an operator has set the state DRAIN
	weight    int  // 0 keeps new sessions away
	sessions  int
	unchanged time.Duration // the time since its last state change, in whole seconds of HAProxy's clock
}

// backendState is a backend's current servers and epoch, as read from HAProxy.
type backendState struct {
	slots []slot
	hold  *slot  // the backup server that keeps clients waiting while no slot accepts them, or nil
	epoch uint64 // the highest epoch that a follower has written to this backend, or 0
}

const (
	// holdServerName is the name of the hold server: a backup server where nothing listens, so that clients wait.
	holdServerName = "hold"
	// epochBase plus the epoch is stored as the hold server's maxconn, where other followers read it. It is too high to limit anything.
	epochBase = 1_000_000
	// minHoldServerTime is the least time that the hold server stays enabled.
	minHoldServerTime = time.Second
	// lateCommandTime is how long after its read another follower's command is still expected to arrive.
	lateCommandTime = 100 * time.Millisecond
)

// holdServerEnabled reports whether the backup server "hold" is enabled, so that clients wait if no other server accepts them.
func (s backendState) holdServerEnabled() bool { return s.hold != nil && !s.hold.maint }

// holdServerLeftOver reports whether the hold server is still enabled from the last change of the writer, so that a sync may disable it.
func (s backendState) holdServerLeftOver() bool {
	return s.holdServerEnabled() && !s.hasZeroWeight() && s.hold.unchanged > minHoldServerTime
}

// holdServerJustDisabled reports whether the hold server was disabled so recently that a second follower may be about to do so too.
func (s backendState) holdServerJustDisabled() bool {
	return s.hold != nil && s.hold.maint && s.hold.unchanged <= time.Second
}

// hasZeroWeight reports whether a server line has weight 0. That pauses clients for a switchover if the backup server "hold" is enabled,
// and an operator's setting otherwise.
func (s backendState) hasZeroWeight() bool {
	return slices.ContainsFunc(s.slots, func(s slot) bool { return s.weight == 0 })
}

// holding reports whether the backend is holding clients for a switchover.
func (s backendState) holding() bool { return s.holdServerEnabled() && s.hasZeroWeight() }

// holdExpired reports whether clients have been paused for a switchover for longer than wire.HoldLimit, so that no follower will resume
// them as planned.
func (s backendState) holdExpired() bool { return s.holding() && s.hold.unchanged > wire.HoldLimit }

// backend is the desired state of an HAProxy backend: the servers that it should have, best first.
type backend struct {
	name    string
	writes  bool   // true for a writer backend, false for a reader backend
	epoch   uint64 // the product's epoch in the config
	servers []netip.AddrPort
	changed bool // true if this sync has changed the backend
}

// checkEpoch returns an error if another follower has already written a later epoch than b's to HAProxy. writer is the current state of the
// product's writer backend.
func (b backend) checkEpoch(writer backendState) error {
	if writer.epoch <= b.epoch {
		return nil
	}
	return fmt.Errorf("backend %s is at epoch %d, and this config is from epoch %d: it stays until a newer config arrives here; "+
		"if the watchers were founded anew, reload HAProxy", b.name, writer.epoch, b.epoch)
}

// matchSlots returns the index of each desired server's slot (its server line; -1 for none), and the unused slots. If several slots have a
// server's address, it prefers an enabled one.
func (b backend) matchSlots(slots []slot) (of []int, free []int) {
	for _, server := range b.servers {
		i := slices.IndexFunc(slots, func(s slot) bool { return s.address == server && b.isEnabled(s) })
		if i < 0 {
			i = slices.IndexFunc(slots, func(s slot) bool { return s.address == server })
		}
		of = append(of, i)
	}
	for i := range slots {
		if !slices.Contains(of, i) {
			free = append(free, i)
		}
	}
	return of, free
}

// isEnabled reports whether the server line of a desired server needs no change. A reader that an operator drains counts as enabled.
func (b backend) isEnabled(s slot) bool { return !s.maint && !(b.writes && s.drain) }

// nextCommands returns the next HAProxy commands from the state now towards the desired state; the caller then reads the state again.
//
// A removed server also loses its sessions, because a client may keep one for hours. While an old writer has sessions, no new one is
// enabled, unless waited says that their grace period is over. The remaining sessions then have no client and an unresponsive server:
// HAProxy does not shut them down on request, and nobody writes through them.
func (b backend) nextCommands(now backendState, waited bool) (commands []string) {
	slots := now.slots
	of, free := b.matchSlots(slots)
	if b.writes && now.hold != nil {
		commands = b.holdServerCommands(now, slices.ContainsFunc(free, func(i int) bool { return !slots[i].maint }))
	}
	var ready []int // to stand for another server
	for _, i := range free {
		if !slots[i].maint {
			commands = append(commands, b.setCommand(slots[i], "state maint"))
		}
		// A held line is cut only once it is seen closed and in use. Until then another follower may give it to the next writer.
		if !slots[i].maint && !now.holding() || slots[i].maint && slots[i].sessions > 0 {
			commands = append(commands, fmt.Sprintf("shutdown sessions server %s/%s", b.name, slots[i].name))
		}
		if slots[i].maint && (slots[i].sessions == 0 || waited) {
			ready = append(ready, i)
		}
	}
	if b.writes && len(ready) < len(free) {
		return commands
	}
	for n, server := range b.servers {
		switch i := of[n]; {
		case i >= 0 && !b.isEnabled(slots[i]):
			commands = append(commands, b.setCommand(slots[i], "state ready"))
		case i < 0 && len(ready) > 0:
			commands = append(commands, b.setCommand(slots[ready[0]], fmt.Sprintf("addr %s port %d", server.Addr(), server.Port())),
				b.setCommand(slots[ready[0]], "state ready"))
			ready = ready[1:]
		default:
			continue
		}
		if now.holding() { // the next writer ends a hold, whoever began it
			commands = append(commands, b.endHold(now)...)
		}
	}
	return commands
}

// holdServerCommands returns the commands that store the epoch and keep the hold server (which makes clients wait) enabled while the writer
// changes. It stays enabled a little longer, so that a second follower's late "maint" makes clients wait instead of refusing them. closing
// is true if an old writer is about to be disabled.
func (b backend) holdServerCommands(now backendState, closing bool) (commands []string) {
	if now.epoch < b.epoch {
		commands = append(commands, fmt.Sprintf("set maxconn server %s/%s %d", b.name, holdServerName, epochBase+b.epoch))
	}
	switch {
	case now.holdExpired() && b.serversMatch(now.slots):
		return append(commands, b.endHold(now)...)
	case now.hasZeroWeight():
	case closing && len(b.servers) > 0:
		return append(commands, b.setCommand(*now.hold, "state ready"))
	case now.holdServerEnabled() && len(b.servers) == 0, now.holdServerLeftOver() && !b.changed:
		return append(commands, b.setCommand(*now.hold, "state maint"))
	}
	return commands
}

// beginHold returns the commands that keep new clients from the writer. They enable the backup server "hold", where clients wait, first, so
// no client is refused.
func (b backend) beginHold(now backendState, writer slot) []string {
	return []string{b.setCommand(*now.hold, "state ready"), b.setCommand(writer, "weight 0%")}
}

// endHold returns the commands that restore the weight of each server line that was set to 0 to pause clients for a switchover.
func (b backend) endHold(now backendState) (commands []string) {
	for _, s := range now.slots {
		if s.weight == 0 {
			commands = append(commands, b.restoreWeight(s))
		}
	}
	return commands
}

// restoreWeight returns the command that restores a server line's weight after a switchover's pause of clients. If the earlier weight is
// unknown, it uses the weight in haproxy.cfg.
func (b backend) restoreWeight(s slot) string {
	if s.weight == 0 {
		return b.setCommand(s, "weight 100%")
	}
	return b.setCommand(s, fmt.Sprint("weight ", s.weight))
}

// converged reports whether the backend has the desired servers, as far as its server lines allow, and no expired switchover hold.
func (b backend) converged(now backendState) bool {
	return b.serversMatch(now.slots) && !now.holdExpired()
}

// serversMatch reports whether the desired servers, and no others, are enabled, as far as the number of server lines allows.
func (b backend) serversMatch(slots []slot) bool {
	of, free := b.matchSlots(slots)
	for _, i := range of {
		if i >= 0 && !b.isEnabled(slots[i]) || i < 0 && len(free) > 0 {
			return false
		}
	}
	return !slices.ContainsFunc(free, func(i int) bool { return !slots[i].maint })
}

// setCommand returns the runtime API command "set server BACKEND/SERVER what".
func (b backend) setCommand(s slot, what string) string {
	return fmt.Sprintf("set server %s/%s %s", b.name, s.name, what)
}

// checkCapacity returns an error if the backend has fewer slots than desired servers. The first servers of the config get the slots.
func (b backend) checkCapacity(slots []slot) error {
	if len(slots) >= len(b.servers) {
		return nil
	}
	line := "server writer 127.0.0.1:1 disabled"
	if !b.writes {
		line = fmt.Sprintf("server-template reader %d 127.0.0.1:1 disabled", len(b.servers))
	}
	return fmt.Errorf("backend %s has %d server lines and needs %d: write this line there instead of them, and reload HAProxy: %s",
		b.name, len(slots), len(b.servers), line)
}

// describeChanges describes the pending changes for the log and for dry runs, one line each.
func (b backend) describeChanges(now backendState) (changes []string) {
	slots := now.slots
	if now.holdExpired() {
		changes = append(changes, fmt.Sprintf("backend %s holds no clients any more: no follower had released them", b.name))
	}
	role := "reads"
	if b.writes {
		role = "writes"
	}
	of, free := b.matchSlots(slots)
	for _, i := range free {
		if s := slots[i]; !s.maint {
			changes = append(changes, fmt.Sprintf("%s gets no %s any more, server %s/%s", s.address, role, b.name, s.name))
		}
	}
	for n, server := range b.servers {
		if i := of[n]; n < len(slots) && (i < 0 || !b.isEnabled(slots[i])) {
			changes = append(changes, fmt.Sprintf("%s gets %s, backend %s", server, role, b.name))
		}
	}
	return changes
}
