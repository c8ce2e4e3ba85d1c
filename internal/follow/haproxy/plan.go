package haproxy

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/follow/wire"
)

// slot is a server line of a backend. Which server it stands for is set while HAProxy runs.
type slot struct {
	name      string
	address   netip.AddrPort
	maint     bool // gets no new sessions
	drain     bool // a person lets its sessions end
	weight    int  // 0 keeps new sessions away
	sessions  int
	unchanged time.Duration // since it was opened or closed, in whole seconds of HAProxy's clock
}

// state is a backend as HAProxy has it.
type state struct {
	slots []slot
	hold  *slot  // the backup line that keeps clients waiting while no slot takes them; nil without one
	epoch uint64 // the highest that a follower has written here, 0 for none
}

const (
	// holdName is the name of the hold line.
	holdName = "hold"
	// epochBase and the epoch are the maxconn of the hold line: a number that followers can leave for each other, too high to limit anything.
	epochBase = 1_000_000
	// linger is how long the hold line stays open at least.
	linger = time.Second
)

// waits says whether the hold line is open: clients that no slot takes wait there.
func (s state) waits() bool { return s.hold != nil && !s.hold.maint }

// weightless says whether a slot has the weight 0. That is a hold while the hold line is open, and a person's setting otherwise.
func (s state) weightless() bool {
	return slices.ContainsFunc(s.slots, func(s slot) bool { return s.weight == 0 })
}

func (s state) holding() bool { return s.waits() && s.weightless() }

// abandoned says whether a hold is older than any follower lets it become.
func (s state) abandoned() bool { return s.holding() && s.hold.unchanged > wire.HoldLimit }

// backend is one of HAProxy's, and who belongs there, best first.
type backend struct {
	name    string
	writes  bool
	epoch   uint64
	servers []netip.AddrPort
	changed bool // by this visit
}

// outdated returns an error when another follower has brought the product's writer to a later epoch.
func (b backend) outdated(writer state) error {
	if writer.epoch <= b.epoch {
		return nil
	}
	return fmt.Errorf("backend %s is at epoch %d, and this config is from epoch %d: it stays until a newer config arrives here; "+
		"if the watchers were founded anew, reload HAProxy", b.name, writer.epoch, b.epoch)
}

// place finds the slot of each server, -1 for none: of several with its address one that is in use. What is nobody's slot is free.
func (b backend) place(slots []slot) (of []int, free []int) {
	for _, server := range b.servers {
		i := slices.IndexFunc(slots, func(s slot) bool { return s.address == server && b.right(s) })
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

// right says whether a slot with a wanted server does what it is there for. A reader that a person drains stays so.
func (b backend) right(s slot) bool { return !s.maint && !(b.writes && s.drain) }

// next is what to tell HAProxy now; then all is read again. A server that is out loses its sessions too, for a client may keep
// one for hours. While one that must not write has any, no other is opened, unless waited: the sessions that are left then are
// those whose client has gone and whose server does not answer. HAProxy does not end them when it is told to, and nobody writes there.
func (b backend) next(now state, waited bool) (commands []string) {
	slots := now.slots
	of, free := b.place(slots)
	if b.writes && now.hold != nil {
		commands = b.tendHoldLine(now, slices.ContainsFunc(free, func(i int) bool { return !slots[i].maint }))
	}
	var ready []int // to stand for another server
	for _, i := range free {
		if !slots[i].maint {
			commands = append(commands, b.set(slots[i], "state maint"))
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
		case i >= 0 && !b.right(slots[i]):
			commands = append(commands, b.set(slots[i], "state ready"))
		case i < 0 && len(ready) > 0:
			commands = append(commands, b.set(slots[ready[0]], fmt.Sprintf("addr %s port %d", server.Addr(), server.Port())),
				b.set(slots[ready[0]], "state ready"))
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

// tendHoldLine notes the epoch, and has the hold line open while one writer is closed for another. It stays open a little longer: a second
// follower's late "maint" then makes clients wait, and refuses none.
func (b backend) tendHoldLine(now state, closing bool) (commands []string) {
	if now.epoch < b.epoch {
		commands = append(commands, fmt.Sprintf("set maxconn server %s/%s %d", b.name, holdName, epochBase+b.epoch))
	}
	switch {
	case now.abandoned() && b.inPlace(now.slots):
		return append(commands, b.endHold(now)...)
	case now.weightless():
	case closing && len(b.servers) > 0:
		return append(commands, b.set(*now.hold, "state ready"))
	case now.waits() && (len(b.servers) == 0 || now.hold.unchanged > linger && !b.changed):
		return append(commands, b.set(*now.hold, "state maint"))
	}
	return commands
}

// beginHold keeps new clients from the writer's line. The hold line is opened first, so nobody is refused.
func (b backend) beginHold(now state, writer slot) (commands []string) {
	if now.waits() && !now.holding() && now.hold.unchanged > 2*linger { // no visit has closed it, and its age must be that of this hold
		commands = append(commands, b.set(*now.hold, "state maint"))
	}
	return append(commands, b.set(*now.hold, "state ready"), b.set(writer, "weight 0%"))
}

// endHold lets clients in again.
func (b backend) endHold(now state) (commands []string) {
	for _, s := range now.slots {
		if s.weight == 0 {
			commands = append(commands, b.restoreWeight(s))
		}
	}
	return commands
}

// restoreWeight sets the weight that a line had, or that of haproxy.cfg if it was seen only during the hold.
func (b backend) restoreWeight(s slot) string {
	if s.weight == 0 {
		return b.set(s, "weight 100%")
	}
	return b.set(s, fmt.Sprint("weight ", s.weight))
}

// settled says whether the backend is as it should be, or as near to it as its slots allow.
func (b backend) settled(now state) bool { return b.inPlace(now.slots) && !now.abandoned() }

// inPlace says whether the slots have the right servers.
func (b backend) inPlace(slots []slot) bool {
	of, free := b.place(slots)
	for _, i := range of {
		if i >= 0 && !b.right(slots[i]) || i < 0 && len(free) > 0 {
			return false
		}
	}
	return !slices.ContainsFunc(free, func(i int) bool { return !slots[i].maint })
}

func (b backend) set(s slot, what string) string {
	return fmt.Sprintf("set server %s/%s %s", b.name, s.name, what)
}

// room returns an error when the backend has fewer slots than servers. Those that are first in the config have got them.
func (b backend) room(slots []slot) error {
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

// differences says for people what will be another.
func (b backend) differences(now state) (changes []string) {
	slots := now.slots
	if now.abandoned() {
		changes = append(changes, fmt.Sprintf("backend %s holds no clients any more: no follower had released them", b.name))
	}
	role := "reads"
	if b.writes {
		role = "writes"
	}
	of, free := b.place(slots)
	for _, i := range free {
		if s := slots[i]; !s.maint {
			changes = append(changes, fmt.Sprintf("%s gets no %s any more, server %s/%s", s.address, role, b.name, s.name))
		}
	}
	for n, server := range b.servers {
		if i := of[n]; n < len(slots) && (i < 0 || !b.right(slots[i])) {
			changes = append(changes, fmt.Sprintf("%s gets %s, backend %s", server, role, b.name))
		}
	}
	return changes
}
