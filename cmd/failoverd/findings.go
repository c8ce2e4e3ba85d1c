package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/api/console"
)

// reportItem is the doctor's result for one check at one server, ready for printing.
type reportItem struct {
	at           serverRef
	level, check string
	lines        []reportLine
}

// serverRef names a server of a product, or the whole product if server is empty.
type serverRef struct{ product, server string }

// reportLine is a line below the heading of an item in the doctor's report.
type reportLine struct {
	label, text string
	// copied is true for a statement that users copy. Such a line is never wrapped.
	copied bool
}

// levelFix is the level of a change that "doctor --fix" will make.
const levelFix = "fix"

// reportLevels are the levels of the doctor's report, in the order of printing.
var reportLevels = []string{levelFix, api.LevelError, api.LevelWarn, api.LevelOK}

var reportStyles = map[string]console.Style{levelFix: console.Good, api.LevelError: console.Bad, api.LevelWarn: console.Warn,
	api.LevelOK: console.Good}

// reportItemOf converts a finding of the doctor to its printable form.
func reportItemOf(f api.Finding) reportItem {
	found, why := f.Text, ""
	if rest, ok := strings.CutPrefix(f.Text, f.Found+": "); ok { // what was found may differ by server, and the reason seldom does
		found, why = f.Found, rest
	}
	fix := reportLine{label: "repair", text: f.Fix, copied: true}
	if f.Level == api.LevelOK {
		fix = reportLine{label: "advice", text: f.Fix}
	}
	return reportItem{serverRef{f.Product, f.Server}, f.Level, f.Check, []reportLine{{text: found}, {label: "why", text: why}, fix}}
}

// printFindings prints each finding once, with its servers, and returns how many it printed of each level.
func (c *cli) printFindings(found []api.Finding) map[string]int {
	var remarks []reportItem
	for _, f := range found {
		remarks = append(remarks, reportItemOf(f))
	}
	return c.printReportItems(remarks)
}

// printReportItems prints the items of one level and check under one heading, and returns the number of headings by level.
func (c *cli) printReportItems(remarks []reportItem) map[string]int {
	printed := map[string]int{}
	slices.SortStableFunc(remarks, func(a, b reportItem) int {
		return cmp.Compare(slices.Index(reportLevels, a.level), slices.Index(reportLevels, b.level))
	})
	for _, alike := range groupBy(remarks, func(r reportItem) string { return r.level + " " + r.check }) {
		c.printItemGroup(alike)
		printed[alike[0].level]++
	}
	return printed
}

// printItemGroup prints report items of the same check under one heading, each line once. A line that applies to only some servers names
// them.
func (c *cli) printItemGroup(alike []reportItem) {
	const indent = "      "
	type lineAt struct {
		reportLine
		position int
		at       serverRef
	}
	var places []serverRef
	var lines []lineAt
	for _, r := range alike {
		places = append(places, r.at)
		for i, line := range r.lines {
			if line.text != "" {
				lines = append(lines, lineAt{line, i, r.at})
			}
		}
	}
	level, all := alike[0].level, serverRefsText(places)
	heading := all
	if products := len(groupBy(places, func(p serverRef) string { return p.product })); products > 1 {
		heading = plural(products, "product")
	}
	c.printf("%s %s  %s\n", c.paint(reportStyles[level], fmt.Sprintf("%-5s", level)), c.paint(console.Bold, heading), alike[0].check)
	if heading != all {
		c.say(indent+"at: ", all)
	}
	slices.SortStableFunc(lines, func(a, b lineAt) int { return cmp.Compare(a.position, b.position) })
	for _, same := range groupBy(lines, func(l lineAt) reportLine { return l.reportLine }) {
		line := same[0]
		var own []serverRef
		for _, l := range same {
			own = append(own, l.at)
		}
		if serverRefsText(own) != all {
			if heading == all { // it has the product
				for i := range own {
					own[i] = serverRef{server: cmp.Or(own[i].server, own[i].product)}
				}
			}
			line.label = strings.TrimSpace(line.label + " at " + serverRefsText(own))
		}
		if line.label != "" {
			line.label += ": "
		}
		if line.copied {
			c.println(indent + line.label + line.text)
		} else {
			c.say(indent, line.label+line.text)
		}
	}
}

// serverRefsText lists servers by product, such as "shop db1, db2; wiki db1".
func serverRefsText(places []serverRef) string {
	var products []string
	for _, ofProduct := range groupBy(places, func(p serverRef) string { return p.product }) {
		var servers []string
		for _, p := range ofProduct {
			if p.server != "" && !slices.Contains(servers, p.server) {
				servers = append(servers, p.server)
			}
		}
		products = append(products, strings.TrimSpace(ofProduct[0].product+" "+strings.Join(servers, ", ")))
	}
	return strings.Join(products, "; ")
}

// groupBy returns the items that have the same key, in the order in which the keys first appear.
func groupBy[T any, K comparable](items []T, keyOf func(T) K) (groups [][]T) {
	index := map[K]int{}
	for _, item := range items {
		key := keyOf(item)
		if _, seen := index[key]; !seen {
			index[key], groups = len(groups), append(groups, nil)
		}
		groups[index[key]] = append(groups[index[key]], item)
	}
	return groups
}
