package main

import (
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/summary"
)

// printSummaries prints the four answers and the level. A watcher of an earlier release has none, and nothing is printed then.
func (c *cli) printSummaries(products []api.Product) {
	var all []summary.Named
	for _, p := range products {
		if p.Summary == nil {
			return
		}
		all = append(all, summary.Named{Product: p.Name, Summary: *p.Summary})
	}
	switch {
	case len(all) == 1:
		c.printAnswers(append(all[0].Lines(c.now()), levelLine(products[0].Level())))
	case len(all) > 1:
		c.printAnswers(append(summary.FleetLines(all, c.now()), fleetLevels(products)...))
	}
}

// unbroken matches what stays on one line: a command in quotes, which somebody may copy, or a word.
var unbroken = regexp.MustCompile(`"[^"]{1,80}"\S*|\S+`)

// printAnswers prints questions and answers in two columns, and an empty line.
func (c *cli) printAnswers(lines []summary.Line) {
	const column = len(summary.AskHappened) + 2
	for _, line := range lines {
		label := ""
		if line.Question != "" {
			label = line.Question + ":"
		}
		text, width := c.paint(console.Bold, label)+strings.Repeat(" ", column-1-len(label)), column-1
		for i, word := range unbroken.FindAllString(visible(line.Answer), -1) {
			length := 1 + utf8.RuneCountInString(word)
			if i > 0 && width+length > pageWidth {
				c.println(text)
				text, width = strings.Repeat(" ", column+1), column+1
			}
			text, width = text+" "+word, width+length
		}
		c.println(text)
	}
	c.println()
}

// fewProducts is up to how many products a line of the status names.
const fewProducts = 3
