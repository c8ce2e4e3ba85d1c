package panel

import (
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/api"
)

// printed has the sentences that a product's page has printed so far, from the top. The summary, the verdict, the rules and the
// servers' states each tell the same fault, and the page keeps the first.
type printed struct {
	sentences []string
	servers   []api.Server
}

// has says that one sentence above has all these parts, whatever their capitals and full stops.
func (p *printed) has(parts ...string) bool {
	return slices.ContainsFunc(p.sentences, func(above string) bool {
		return !slices.ContainsFunc(parts, func(part string) bool {
			return !strings.Contains(strings.ToLower(above), strings.ToLower(strings.TrimRight(part, ". ")))
		})
	})
}

// once returns the sentence, or nothing if it stands above. A replication error that stands above is not quoted again.
func (p *printed) once(sentence string) string {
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

// onceOf is once for a detail that does not name its server. Another server may have the same detail.
func (p *printed) onceOf(server, detail string) string {
	if p.has(server, detail) {
		return ""
	}
	p.sentences = append(p.sentences, server+": "+detail)
	return detail
}
