package panel

import (
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/topology"
)

// answers is the view of a product's summary: what happened, whether writes work, whether any were lost, and what to do.
type answers struct {
	Question string
	Happened []happening
	// Nothing stands in place of Happened when that is empty.
	Nothing string
	// Rest are the other three questions.
	Rest []answer
}

type happening struct {
	summary.Happening
	// Ago is how long ago it began. It changes once a minute at most, and is empty where a page would not keep it up.
	Ago string
}

// answer is one question of the summary with its answer. Class is the CSS class: good, bad, caution or empty.
type answer struct {
	Question, Class, Text string
	// ID is set where the answer is a part of its own.
	ID string
}

// answersOf builds the view of a product's summary. It returns nil if s is nil, as it is from a watcher of an earlier release.
func answersOf(s *api.Summary, now time.Time) *answers {
	if s == nil {
		return nil
	}
	out := &answers{Question: summary.AskHappened, Nothing: api.Summary{}.HappenedText(now), Rest: []answer{
		{Question: summary.AskWrites, Class: classOf(s.Writes, topology.Yes), Text: s.Writes.Text},
		{Question: summary.AskLost, Class: classOf(s.Lost, topology.No), Text: s.Lost.Text},
		{Question: summary.AskDo, Text: s.Do.Text},
	}}
	for _, h := range s.Happened {
		out.Happened = append(out.Happened, happening{h, minutesAgo(h.At, now)})
	}
	return out
}

// answersOfPlan builds the summary view for the page of a finished plan. Only the answers about the present update live.
func answersOfPlan(s api.Summary) *answers {
	out := answersOf(&s, time.Time{})
	for i := range out.Happened {
		out.Happened[i].Plan = 0 // the page needs no link to itself
	}
	out.Rest[0].ID, out.Rest[2].ID = "writes", "task"
	return out
}

func minutesAgo(at, now time.Time) string {
	if at.IsZero() || now.IsZero() {
		return ""
	}
	return capital(minutes(max(now.Sub(at).Milliseconds(), 0))) + " ago"
}

// classOf returns the CSS class of an answer: good if it is the hoped one, caution if it is unknown, and else bad.
func classOf(c topology.Claim, hoped topology.Answer) string {
	switch c.Answer {
	case hoped:
		return "good"
	case topology.Unknown:
		return "caution"
	}
	return "bad"
}

// failedOver reports whether the product's summary still lists a recent failover.
func (p product) failedOver() bool { return p.Summary != nil && p.Summary.Failover() != nil }

// writable reports whether the product accepts writes, according to its summary.
func (p product) writable() bool { return p.Summarized().Writes.Answer == topology.Yes }
