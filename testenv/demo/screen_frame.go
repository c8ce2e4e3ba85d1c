package demo

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/topology"
)

// frame is everything that the demo's screen shows at one moment.
type frame struct {
	now, started time.Time
	panel        string // where the control panel is, empty for nowhere
	status       api.Status
	product      api.Product
	statusAt     time.Time // when status came, zero before the first
	// servers and watchers say what was done to the processes.
	servers, watchers map[string]condition
	s3Down            bool
	webs              []webFrame
	last              *gap // the latest outage
	check             check
	events            []event
	note              event // what the latest key did
}

// condition is the state of a process as the demo itself knows it.
type condition string

const (
	runs     condition = ""
	killed   condition = "killed"
	frozen   condition = "frozen"
	starting condition = "starting"
	ended    condition = "ended" // and no person ordered it
)

type webFrame struct {
	name                   string
	writes                 string // the server that its config names
	epoch                  uint64 // of the config
	acked, failed, unknown int
	rate                   int   // acknowledgements per second
	curve                  []int // acknowledgements per slot, oldest first
	silence                time.Duration
}

// check is a comparison of the ledgers with the master.
type check struct {
	at            time.Time // zero before the first
	lost, phantom int
	trouble       string // why it could not be done
}

type event struct {
	at    time.Time
	style console.Style
	text  string
}

const (
	staleAfter  = 1500 * time.Millisecond
	silentAfter = 400 * time.Millisecond
	inverse     = console.Style("1;37;41")

	// Screens from this size on have room for longer words, and for a second line of a sentence.
	wide, tall = 100, 30
)

// lines lays the frame out; there are exactly height of them.
func (f frame) lines(width, height int) []line {
	var top []line
	if f.panel != "" {
		var l line
		l.add(console.Dim, " panel ")
		l.add(console.Plain, f.panel)
		top = append(top, l)
	}
	top = append(top, f.head(width), line{})
	top = append(top, f.chain(width, height >= tall)...)
	top = append(top, f.judgement(width)...)
	if height >= tall {
		top = append(top, line{})
	}
	top = append(top, f.trio())
	if f.product.Backups != nil {
		top = append(top, f.copies())
	}
	top = append(top, f.writers(width)...)
	top = append(top, f.sums(width), line{})
	bottom := []line{f.noteLine(), f.keys(width)}
	room := height - len(top) - len(bottom)
	if room < 0 {
		top, room = top[:max(0, height-len(bottom))], 0
	}
	out := append(top, f.log(width, room)...)
	for len(out) < height-len(bottom) {
		out = append(out, line{})
	}
	out = append(out, bottom...)
	out = out[:min(len(out), max(height, 0))]
	for i := range out {
		out[i] = out[i].within(width)
	}
	return out
}

func (f frame) head(width int) line {
	var l line
	if width >= wide {
		l.add(console.Dim, " failoverd demo ")
	}
	l.add(console.Bold, " "+f.product.Name)
	l.add(console.Plain, fmt.Sprintf("  epoch %d  ", f.product.Epoch))
	l.add(modeStyle(f.product), modeText(f.product)+"  ")
	age := f.now.Sub(f.statusAt)
	switch {
	case f.statusAt.IsZero():
		l.add(console.Warn, "no watcher has answered yet")
	case age > staleAfter:
		l.add(inverse, fmt.Sprintf(" %.0f s old: no watcher answers ", age.Seconds()))
	case f.status.Leader.ID == "":
		l.add(inverse, fmt.Sprintf(" no watcher leads: as %s alone sees it ", f.status.Watcher))
	case f.product.Protected && width >= wide:
		l.add(console.Good, "every acknowledged write is on two servers")
	case f.product.Protected:
		l.add(console.Good, "protected")
	default:
		l.add(console.Bad, "not protected: "+f.product.ProtectedWhy)
	}
	clock := fmt.Sprintf(" %s  %sZ ", f.now.Sub(f.started).Truncate(time.Second), f.now.UTC().Format("15:04:05"))
	l = l.within(width - len(clock) - 1)
	l.tab(width - len(clock))
	l.add(console.Dim, clock)
	return l
}

func modeText(p api.Product) string {
	if p.Pause != nil {
		return "paused"
	}
	return string(p.Mode)
}

func modeStyle(p api.Product) console.Style {
	if p.Pause != nil || p.Mode != topology.Auto {
		return console.Warn
	}
	return console.Plain
}

// judgement is the verdict, always in two lines, and the open plan.
func (f frame) judgement(width int) []line {
	v := f.product.Verdict
	rule := console.Verdict(v)
	if v.Why != "" {
		rule += ": "
	}
	out := []line{{}, {}, {}}
	for i, text := range wrapWords(rule+v.Why, width-2, 2) {
		l := &out[1+i]
		l.add(console.Plain, " ")
		if i == 0 && strings.HasPrefix(text, rule) {
			l.add("1;"+console.VerdictStyle(v), rule)
			text = strings.TrimPrefix(text, rule)
		}
		l.add(console.Plain, text)
	}
	plan := line{{console.Plain, " "}}
	switch {
	case f.product.Open != nil:
		if f.product.Waiting != "" { // first, for a narrow screen cuts the line
			plan.add(console.Warn, console.Waiting(f.product.Waiting, f.product.Underway)+"; ")
		}
		plan.add("1;33", console.Progress(*f.product.Open))
	case f.product.Waiting != "":
		plan.add(console.Warn, console.Waiting(f.product.Waiting, f.product.Underway))
	case f.product.Would != "":
		plan.add(console.Warn, f.product.Would)
	default:
		plan.add(console.Dim, "no plan is open")
	}
	return append(out, plan)
}

// trio is the watchers, and how far the published config got.
func (f frame) trio() line {
	l := line{{console.Dim, " watchers  "}}
	for _, w := range f.status.Watchers {
		text, look := w.ID, console.Plain
		switch {
		case f.watchers[w.ID] != runs:
			text, look = text+" "+string(f.watchers[w.ID]), console.Bad
		case w.ID == f.status.Leader.ID:
			text, look = text+" leads", "1;32"
		case f.status.Leads && w.LastContactMs > 2*staleAfter.Milliseconds():
			text, look = fmt.Sprintf("%s silent for %d s", text, w.LastContactMs/1000), console.Warn
		}
		l.add(look, text+"  ")
	}
	l.add(console.Plain, fmt.Sprintf(" config %d", f.status.Head.Version))
	switch stored := f.status.Head; {
	case f.s3Down:
		l.add(console.Bad, ", S3 is down")
		if f.status.Leads && stored.StoredVersion < stored.Version {
			l.add(console.Bad, fmt.Sprintf(" and has %d", stored.StoredVersion))
		}
	case !f.status.Leads: // only the leader knows
	case stored.StoredVersion < stored.Version:
		l.add(console.Warn, fmt.Sprintf(", S3 has %d", stored.StoredVersion))
	default:
		l.add(console.Plain, ", S3 has it")
	}
	return l
}

// copies is how old the newest copy in the stores is, and what would be lost with all else.
func (f frame) copies() line {
	c := f.product.Backups
	l := line{{console.Dim, " backups   "}}
	switch {
	case c.Away:
		l.add(console.Bad, "the dump service is silent")
	case c.Newest == nil && c.Running == nil:
		l.add(console.Warn, "none yet")
	case c.Newest == nil:
		l.add(console.Warn, "the first is being taken")
	default:
		l.add(console.Plain, fmt.Sprintf("%s old (%s in %s)", console.Age(c.Newest.AgeMs), console.Size(c.Newest.Bytes),
			console.Took(c.Newest.TookMs)))
	}
	if c.Running != nil {
		l.add(console.Warn, ", next runs")
	}
	if c.Failing != "" {
		l.add(console.Bad, ", failing")
	}
	shipped := int64(-1)
	for _, s := range c.Stores {
		if s.ShippedMs >= 0 && (shipped < 0 || s.ShippedMs < shipped) {
			shipped = s.ShippedMs
		}
	}
	if shipped >= 0 {
		look := console.Plain
		if shipped > shippedLate.Milliseconds() {
			look = console.Bad
		}
		l.add(look, ", log shipped "+console.Age(shipped)+" ago")
	}
	switch d := c.Drill; {
	case c.Drilling:
		l.add(console.Warn, ", a drill runs")
	case d != nil && d.Passed:
		l.add(console.Good, fmt.Sprintf(", drilled in %s", console.Took(d.RestoreMs)))
	case d != nil:
		l.add(console.Bad, ", DRILL FAILED")
	}
	return l
}

// shippedLate is twice the ten seconds that may be lost with everything.
const shippedLate = 20 * time.Second

func (f frame) writers(width int) []line {
	var out []line
	for _, w := range f.webs {
		l := line{{console.Plain, fmt.Sprintf(" %-9s ", w.name)}}
		l.add(f.nameStyle(w.writes), fmt.Sprintf("→ %-5s", w.writes))
		l.add(console.Plain, fmt.Sprintf(" epoch %-3d", w.epoch))
		if w.silence > silentAfter {
			l.add(inverse, fmt.Sprintf(" stalled %.1f s ", w.silence.Seconds()))
		} else {
			l.add(console.Plain, fmt.Sprintf(" %4d writes/s", w.rate))
		}
		l.tab(45)
		n := max(0, min(len(w.curve), width-l.width()-1))
		curve := w.curve[len(w.curve)-n:]
		l.add("32", bars(curve, slices.Max(append(curve, 1))))
		out = append(out, l)
	}
	return out
}

func (f frame) nameStyle(server string) console.Style {
	for _, s := range f.product.Servers {
		if s.Name == server && s.Seat == topology.Master && f.servers[server] == runs {
			return console.Good
		}
	}
	return console.Bad
}

func (f frame) sums(width int) line {
	acked, failed, unknown := 0, 0, 0
	for _, w := range f.webs {
		acked, failed, unknown = acked+w.acked, failed+w.failed, unknown+w.unknown
	}
	l := line{{console.Dim, " writes    "}}
	switch {
	case f.check.trouble != "":
		l.add(console.Warn, "lost: not checked")
	case f.check.at.IsZero():
		l.add(console.Dim, "lost: ?")
	case f.check.lost+f.check.phantom > 0:
		l.add(inverse, fmt.Sprintf(" %d lost, %d refused and there ", f.check.lost, f.check.phantom))
	default:
		l.add(console.Good, "0 lost")
	}
	word := "acked"
	if width >= wide {
		word = "acknowledged"
	}
	l.add(console.Plain, fmt.Sprintf("  %d %s  %d failed  %d unknown", acked, word, failed, unknown))
	if f.last != nil {
		l.add(console.Plain, "  outage ")
		l.add(console.Bold, console.Took(f.last.took().Milliseconds()))
		if f.last.moved {
			l.add(console.Plain, fmt.Sprintf(" (epoch %d)", f.last.epoch))
		}
	}
	return l
}

// log is the latest events, newest last; on a tall screen long ones are wrapped.
func (f frame) log(width, room int) []line {
	const indent = 13
	var out []line
	for i := len(f.events) - 1; i >= 0 && len(out) < room; i-- {
		e := f.events[i]
		most := 1
		if room > 12 {
			most = 3
		}
		var block []line
		for n, text := range wrapWords(e.text, width-indent-1, most) {
			var l line
			if n == 0 {
				l.add(console.Dim, " "+e.at.UTC().Format("15:04:05.0")+"  ")
			}
			l.tab(indent)
			l.add(e.style, text)
			block = append(block, l)
		}
		out = append(block, out...)
	}
	return out[max(0, len(out)-room):]
}

func (f frame) noteLine() line {
	return line{{f.note.style, " " + f.note.text}}
}

func (f frame) keys(width int) line {
	freeze := "freeze"
	for _, did := range f.servers {
		if did == frozen {
			freeze = "thaw"
		}
	}
	s3 := "S3 down"
	if f.s3Down {
		s3 = "S3 up"
	}
	long := keyLine([2]string{"k", "kill master"}, [2]string{"f", freeze + " master"}, [2]string{"s", "switchover"},
		[2]string{"r", "revive all"},
		[2]string{"w", "kill a watcher"}, [2]string{"d", s3}, [2]string{"t", "drill"}, [2]string{"c", "check writes"}, [2]string{"q", "quit"})
	if long.width() <= width {
		return long
	}
	return keyLine([2]string{"k", "kill"}, [2]string{"f", freeze}, [2]string{"s", "switch"}, [2]string{"r", "revive"},
		[2]string{"w", "watcher"}, [2]string{"d", "S3"}, [2]string{"t", "drill"}, [2]string{"c", "check"}, [2]string{"q", "quit"})
}

func keyLine(words ...[2]string) line {
	l := line{{console.Plain, " "}}
	for i, word := range words {
		if i > 0 {
			l.add(console.Plain, "  ")
		}
		l.add("1;7", word[0])
		l.add(console.Plain, " "+word[1])
	}
	return l
}
