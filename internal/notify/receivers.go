package notify

import (
	"context"
	"reflect"
	"slices"
	"sync"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/notify/incident"
)

// targetList is the receivers at one moment: those of the journal, then those of the file.
type targetList []Target

// targets returns the present receivers. One in the journal takes the place of the file's with the same name, and continues its messages.
func (n *Notifier) targets(state *journal.State) (all targetList) {
	for _, r := range state.Receivers {
		all = append(all, Target{Name: r.Name, URL: r.Secrets.URL, Format: r.Format, RoutingKey: r.Secrets.RoutingKey, News: r.News,
			Products: r.Products, Secret: r.Secrets.Secret, addedBy: r.ID, addedAt: r.Since})
	}
	for _, t := range n.Targets {
		if !all.has(t.Name) {
			all = append(all, t)
		}
	}
	return all
}

func (all targetList) has(name string) bool {
	return slices.ContainsFunc(all, func(t Target) bool { return t.Name == name })
}

// subscribed returns the names of the targets that get this kind of incident for the product. One of the file is left out if the journal
// has it under another name, so that nobody is paged twice.
func (all targetList) subscribed(kind incident.Kind, product string) (names []string) {
	var stored targetList
	for _, t := range all {
		same := func(other Target) bool {
			return other.URL == t.URL && other.Format == t.Format && other.RoutingKey == t.RoutingKey
		}
		switch {
		case !t.subscribesTo(string(kind), product):
		case t.addedBy != 0:
			stored, names = append(stored, t), append(names, t.Name)
		case !slices.ContainsFunc(stored, same):
			names = append(names, t.Name)
		}
	}
	return names
}

// deliveries runs a deliverLoop for each target, by name.
type deliveries map[string]delivery

type delivery struct {
	Target
	// stop returns when the loop has ended.
	stop func()
}

// follow ends the loops of the targets that are gone or have changed, and starts those that are missing. The others are not disturbed: an
// interrupted message would be sent twice.
func (running deliveries) follow(ctx context.Context, wanted targetList, loop func(context.Context, Target)) {
	for name, d := range running {
		if !slices.ContainsFunc(wanted, func(t Target) bool { return reflect.DeepEqual(t, d.Target) }) {
			d.stop()
			delete(running, name)
		}
	}
	for _, t := range wanted {
		if _, runs := running[t.Name]; !runs {
			own, cancel := context.WithCancel(ctx)
			var wg sync.WaitGroup
			wg.Go(func() { loop(own, t) })
			running[t.Name] = delivery{t, func() { cancel(); wg.Wait() }}
		}
	}
}
