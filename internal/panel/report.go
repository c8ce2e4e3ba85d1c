package panel

import (
	"bytes"
	"fmt"
	"net/http"
	"strings"
	"text/template"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/internal/topology"
)

// postMortem is the data of the report on a finished plan, with its summary as of Written.
type postMortem struct {
	recovery
	Answers []summary.Line
	Written time.Time
}

// postMortemTemplate is the Markdown draft of a post-mortem, which the operator completes.
var postMortemTemplate = template.Must(template.New("report").
	Funcs(template.FuncMap{"took": console.Took, "clock": topology.FormatTime, "cell": markdownCell, "plain": console.DescribeStep}).Parse(
	`# {{.Product}}: {{.Title}}
{{range .Answers}}
- **{{.Question}}:** {{cell .Answer}}
{{- end}}

Whether writes work and what to do is as of {{clock .Written}}.

| | |
|---|---|
| ended | {{clock .At}} |
| result | {{cell .Result}} |
| by | {{cell .By}} |
| why | {{cell .Why}} |
| epoch | {{.Epoch}} |
{{- if .Outage}}
| writes stopped for at least | {{took .Outage}} |
{{- end}}
| took | {{took .Ms}} |

## Timeline

| after | what happened | took | details | step in the logs |
|--:|---|--:|---|---|
{{- range .Steps}}
| {{took .After}} | {{cell (plain .Step)}} | {{took .Ms}} | {{cell .Text}}
{{- if .Failed}} (left to a later repair){{end}} | {{cell .Step}} |
{{- end}}
{{if .Seen}}
## What the watchers saw of {{.From}}

| watcher | | without an answer for | error |
|---|---|--:|---|
{{- range .Seen}}
| {{cell .Watcher}} | {{.Contact}} | {{took .Unanswered.Std.Milliseconds}} | {{cell .Error}} |
{{- end}}
{{end}}
{{- if .Later}}
## Afterwards
{{range .Later}}
- {{clock .At}} {{cell .What}}{{with .Result}}: {{cell .}}{{end}}
{{- end}}
{{end}}
## Cause

## What we change
`))

// markdownCell escapes text for use in a cell of a Markdown table.
func markdownCell(text string) string {
	return strings.NewReplacer("\\", "\\\\", "|", "\\|", "\n", " ", "\r", " ", "<", "&lt;", "`", "\\`").Replace(text)
}

// servePostMortem serves the post-mortem of a finished plan as a Markdown download.
func (p *panel) servePostMortem(w http.ResponseWriter, r *http.Request) {
	v := p.newPageRequest(r, p.poller.get(r.Context(), maxStatusAge))
	view, err := recoveryView(v)
	if err != nil {
		p.renderError(w, r, err)
		return
	}
	one := view.(recovery)
	if one.Running {
		p.renderError(w, r, api.Errorf(api.Refused, "The plan is not at its end yet."))
		return
	}
	var text bytes.Buffer
	if err := postMortemTemplate.Execute(&text, postMortem{one, one.Summary.Lines(v.now.at), v.now.at}); err != nil {
		p.renderError(w, r, err)
		return
	}
	w.Header().Set("Content-Type", "text/markdown; charset=utf-8")
	w.Header().Set("Content-Disposition", fmt.Sprintf("attachment; filename=\"plan-%d.md\"", one.Plan))
	_, _ = w.Write(text.Bytes()) // a browser that went away asks again
}
