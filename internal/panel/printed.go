package panel

import (
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/api"
)

// shownSentences records the sentences that a product's page has shown so far. The summary, the verdict, the rules and the servers' states
// describe the same fault, and the page keeps only the first.
type shownSentences struct {
	sentences []string
	servers   []api.Server
}

// has reports whether one sentence already shown contains all these parts, ignoring case and trailing full stops.
func (p *shownSentences) has(parts ...string) bool {
	return slices.ContainsFunc(p.sentences, func(above string) bool {
		return !slices.ContainsFunc(parts, func(part string) bool {
			return !strings.Contains(strings.ToLower(above), strings.ToLower(strings.TrimRight(part, ". ")))
		})
	})
}

// dedupe records and returns the sentence, or returns "" if it was already shown. A replication error is not quoted twice.
func (p *shownSentences) dedupe(sentence string) string {
	if p.has(sentence) {
		return ""
	}
	short := sentence
	for _, s := range p.servers {
		if s.Facts == nil || s.Facts.Link == nil || !strings.Contains(sentence, s.Name) {
			continue
		}
		for _, failure := range []string{s.Facts.Link.IOError, s.Facts.Link.SQLError} {
			if failure != "" && p.has(s.Name, failure) {
				short = strings.ReplaceAll(short, failure, "see the error above")
			}
		}
	}
	p.sentences = append(p.sentences, sentence)
	return short
}

// dedupeForServer records and returns a detail about a server, or returns "" if it was already shown for the same server.
func (p *shownSentences) dedupeForServer(server, detail string) string {
	if p.has(server, detail) {
		return ""
	}
	p.sentences = append(p.sentences, server+": "+detail)
	return detail
}
