package soak

import (
	"context"
	"fmt"
	"slices"
)

// Shrink cuts the first finding of each question down to its fewest operations, and says the line that replays it. Each try gets a new
// deployment, and so takes minutes.
func Shrink(ctx context.Context, o Options, results []Result) error {
	seen := map[Question]bool{}
	for _, result := range results {
		for _, f := range result.Findings {
			if seen[f.Question] {
				continue
			}
			seen[f.Question] = true
			if err := shrinkFinding(ctx, o, result, f.Question); err != nil {
				return err
			}
		}
	}
	return nil
}

func shrinkFinding(ctx context.Context, o Options, result Result, q Question) (failed error) {
	recurs := func(script Script) bool {
		if failed != nil {
			return false
		}
		try := Options{On: o.On, Binary: o.Binary, Release: o.Release, Seed: o.Seed, Play: script, Say: func(string) {}}
		results, err := Run(ctx, try)
		if err != nil {
			failed = err
			return false
		}
		found := slices.ContainsFunc(results, func(r Result) bool { return r.has(q) })
		o.Say(fmt.Sprintf("cutting down %q of round %d: %s: %t", q.Name, result.Round, script, found))
		return found
	}
	script, comes := result.Script, recurs(result.Script)
	if !comes && len(result.Past) > 0 {
		script, comes = result.withPast(), recurs(result.withPast())
	}
	if comes {
		script = fewest(script, recurs)
	}
	switch {
	case failed != nil:
	case comes:
		o.Say(fmt.Sprintf("%q of round %d, at its shortest: %s", q.Name, result.Round, o.shape().replay(script)))
	default:
		o.Say(fmt.Sprintf("%q of round %d depends on chance: it has not come again", q.Name, result.Round))
	}
	return failed
}

// fewest returns a part of a script that still fails, and from which no single operation can be left out. It leaves out large parts first.
func fewest(script Script, fails func(Script) bool) Script {
	parts := script.parts()
	size := max(1, len(parts)/2)
	for {
		shorter := false
		for from := 0; from < len(parts) && len(parts) > size; {
			rest := slices.Concat(parts[:from], parts[min(from+size, len(parts)):])
			if fails(slices.Concat(rest...)) {
				parts, shorter = rest, true
			} else {
				from += size
			}
		}
		if size == 1 && !shorter {
			return slices.Concat(parts...)
		}
		size = max(1, size/2)
	}
}

// parts returns each operation with the waits that follow it.
func (s Script) parts() (parts []Script) {
	for _, step := range s {
		if step.Operation != "" || parts == nil {
			parts = append(parts, nil)
		}
		parts[len(parts)-1] = append(parts[len(parts)-1], step)
	}
	return parts
}
