package panel

import (
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/topology"
)

// answers is a product's summary as a page prints it.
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

// answer is the answer to one question. Class is good, bad or caution, and empty for what is neither.
type answer struct {
	Question, Class, Text string
	// ID is set where the answer is a part of its own.
	ID string
}

// answersOf returns nil for no summary, which is what a watcher of an earlier release sends.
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

// answersOfPlan are for the page of a plan that has ended. Those about the present are parts, and the others stay as they are.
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

func classOf(c topology.Claim, hoped topology.Answer) string {
	switch c.Answer {
	case hoped:
		return "good"
	case topology.Unknown:
		return "caution"
	}
	return "bad"
}

// failedOver says that the product's summary still tells of a failover.
func (p product) failedOver() bool { return p.Summary != nil && p.Summary.Failover() != nil }

// writable says that the product's summary says that writes work.
func (p product) writable() bool { return p.Summarized().Writes.Answer == topology.Yes }
