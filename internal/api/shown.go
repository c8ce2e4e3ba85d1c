package api

import (
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/summary"
)

// Shown records the sentences about one product that a screen has shown so far. The answers, the problems, the rules and the servers'
// states describe the same fault, and a screen keeps only the first.
type Shown struct {
	sentences []string
	// errors has the replication errors by server.
	errors map[string][]string
}

// NewShown returns the record of an empty screen about these servers.
func NewShown(servers []Server) *Shown {
	p := &Shown{errors: map[string][]string{}}
	for _, s := range servers {
		if s.Facts != nil && s.Facts.Link != nil {
			p.Quotes(s.Name, s.Facts.Link.IOError, s.Facts.Link.SQLError)
		}
	}
	return p
}

// Quotes names errors of a server that sentences may quote.
func (p *Shown) Quotes(server string, errors ...string) {
	p.errors[server] = append(p.errors[server], errors...)
}

// Add records sentences that the screen shows.
func (p *Shown) Add(sentences ...string) { p.sentences = append(p.sentences, sentences...) }

// Has reports whether one sentence already shown contains all these parts, ignoring case and trailing full stops.
func (p *Shown) Has(parts ...string) bool {
	return slices.ContainsFunc(p.sentences, func(above string) bool {
		return !slices.ContainsFunc(parts, func(part string) bool {
			return !strings.Contains(strings.ToLower(above), strings.ToLower(strings.TrimRight(part, ". ")))
		})
	})
}

// Once records and returns the sentence, or returns "" if it was already shown.
func (p *Shown) Once(sentence string) string {
	if sentence == "" || p.Has(sentence) {
		return ""
	}
	return p.Short(sentence)
}

// Short records the sentence, and returns it without the replication errors that were already shown.
func (p *Shown) Short(sentence string) string {
	short := sentence
	for server, errors := range p.errors {
		for _, failure := range errors {
			if failure != "" && strings.Contains(sentence, server) && p.Has(server, failure) {
				short = strings.ReplaceAll(short, strings.TrimRight(failure, ". "), "see the error above")
			}
		}
	}
	p.Add(sentence)
	return short
}

// OnceFor records and returns a detail about a server or another subject, or returns "" if it was already shown for the same one.
func (p *Shown) OnceFor(subject, detail string) string {
	if detail == "" || p.Has(subject, detail) {
		return ""
	}
	return strings.TrimPrefix(p.Short(subject+": "+detail), subject+": ")
}

// Problem records the problem, and returns it without the texts that were already shown.
func (p *Shown) Problem(one summary.Problem) summary.Problem {
	subject := one.Subject
	if _, isServer := p.errors[subject]; !isServer { // the error of one store may explain several problems
		subject = ""
	}
	one.Text, one.Detail, one.Remedy.Text = p.Once(one.Text), p.OnceFor(subject, one.Detail), p.Once(one.Remedy.Text)
	return one
}
