package summary

import (
	"maps"
	"slices"
	"strings"
)

// WatcherSettings is what one watcher would do if it led.
type WatcherSettings struct {
	Name string
	// Has maps the name of each setting, such as "the hook jobs", to a digest. It is nil for a watcher that does not tell.
	Has map[string]string
	// Misses names the receivers of the journal that it would not notify.
	Misses []string
	// CannotRun names the hooks whose program it lacks. All watchers may agree in that.
	CannotRun []string
}

// differingWatchers names each watcher that lacks what another has, or has it otherwise than most. In a tie the first watcher is right.
func (in Installation) differingWatchers() (out []Problem) {
	usual := map[string]string{}
	counts := map[[2]string]int{}
	for _, w := range in.Settings {
		for name, digest := range w.Has {
			counts[[2]string{name, digest}]++
			if before, known := usual[name]; !known || counts[[2]string{name, digest}] > counts[[2]string{name, before}] {
				usual[name] = digest
			}
		}
	}
	for _, w := range in.Settings {
		var lacks, differs, facts []string
		for _, name := range slices.Sorted(maps.Keys(usual)) {
			switch digest, has := w.Has[name]; {
			case w.Has == nil, slices.Contains(w.CannotRun, name):
			case !has:
				lacks = append(lacks, name)
			case digest != usual[name]:
				differs = append(differs, name)
			}
		}
		remedy := commandTask("serve --check", "Give all watchers the same watcher.yaml and hook programs. Check a change with %s, "+
			"then restart failoverd-watcher there.")
		if len(w.Misses) > 0 {
			facts = append(facts, "would not notify "+strings.Join(w.Misses, ", "))
			remedy = commandTask("notify ls", "Upgrade failoverd at %[2]s if it is older. Then add the receivers of %[1]s again, with --replace.",
				w.Name)
		}
		if len(w.CannotRun) > 0 {
			facts = append(facts, "cannot run "+strings.Join(w.CannotRun, ", "))
		}
		if len(lacks) > 0 {
			facts = append(facts, "lacks "+strings.Join(lacks, ", "))
		}
		if len(differs) > 0 {
			facts = append(facts, "differs in "+strings.Join(differs, ", "))
		}
		if len(facts) > 0 {
			out = append(out, Problem{Subject: w.Name, Level: AtRisk, Remedy: remedy,
				Grade: len(w.Misses) + len(w.CannotRun) + len(lacks) + len(differs) - 1,
				Text:  "Watcher " + w.Name + " " + strings.Join(facts, ", and ") + "."})
		}
	}
	return out
}
