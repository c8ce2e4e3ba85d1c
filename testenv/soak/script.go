package soak

import (
	"context"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// Script is the steps of one round. It is written as "filters@candidate 7s kill@master".
type Script []Step

// nextRound is the step between two rounds of one script. All is mended and judged there.
const nextRound = "then"

// Step is an operation, or a wait.
type Step struct {
	Operation string
	// Seat names the server by the seat that it has when the step begins.
	Seat string
	Wait time.Duration
}

func (s Step) String() string {
	switch {
	case s.Operation == "":
		return s.Wait.String()
	case s.Seat == "":
		return s.Operation
	}
	return s.Operation + "@" + s.Seat
}

func (s Script) String() string { return strings.Trim(fmt.Sprint([]Step(s)), "[]") }

// ParseScript reads what Script.String writes.
func (g Ground) ParseScript(text string) (Script, error) {
	var script Script
	for word := range strings.FieldsSeq(text) {
		if wait, err := time.ParseDuration(word); err == nil {
			script = append(script, Step{Wait: wait})
			continue
		}
		name, seat, _ := strings.Cut(word, "@")
		op, known := g.operations().named(name)
		if word != nextRound && (!known || !slices.Contains(op.seats, seat)) {
			return nil, fmt.Errorf("%q is no step; these are the operations and their seats:\n%s", word, g.List())
		}
		script = append(script, Step{Operation: name, Seat: seat})
	}
	return script, nil
}

// roundsAtMost ends the search for a round that Options.Only matches.
const roundsAtMost = 100_000

func (o Options) rounds(ctx context.Context) iter.Seq2[int, Script] {
	return func(yield func(int, Script) bool) {
		if o.Play != nil {
			for i, script := range o.Play.rounds() {
				if !yield(i+1, script) {
					return
				}
			}
			return
		}
		for n := o.First; n < o.First+roundsAtMost && ctx.Err() == nil; n++ {
			if script := o.draw(n); (o.Only == nil || o.Only.MatchString(script.String())) && !yield(n, script) {
				return
			}
		}
	}
}

func (o Options) draw(round int) Script {
	if o.On == Hosts {
		return o.Pairs.draw(o.shape(), round)
	}
	return draw(o.Seed, round)
}

func (s Script) rounds() []Script {
	rounds := []Script{nil}
	for _, step := range s {
		if step.Operation == nextRound {
			rounds = append(rounds, nil)
		} else {
			rounds[len(rounds)-1] = append(rounds[len(rounds)-1], step)
		}
	}
	return rounds
}

func (s Script) has(operations ...string) bool {
	return slices.ContainsFunc(s, func(step Step) bool { return slices.Contains(operations, step.Operation) })
}

func oneOf[T any](chance *rand.Rand, all ...T) T { return all[chance.IntN(len(all))] }
