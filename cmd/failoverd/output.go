package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/host/printable"
	"github.com/failoverd/failoverd/internal/host/yamlfile"
)

// format is the output format of -o: table, json or yaml.
type format string

const (
	asTable format = "table"
	asJSON  format = "json"
	asYAML  format = "yaml"
)

// addFormatFlag adds the flag -o (--output) to cmd.
func addFormatFlag(cmd *cobra.Command, to *format) {
	*to = asTable
	cmd.Flags().VarP(to, "output", "o", "`format`: table, json or yaml")
	_ = cmd.RegisterFlagCompletionFunc("output", cobra.FixedCompletions([]string{"table", "json", "yaml"}, cobra.ShellCompDirectiveNoFileComp))
}

func (f *format) String() string { return string(*f) }

// Type returns the name of the value's type for the flag's help.
func (f *format) Type() string { return "format" }

// Set parses the value of -o: table, json or yaml.
func (f *format) Set(text string) error {
	switch format(text) {
	case asTable, asJSON, asYAML:
		*f = format(text)
		return nil
	}
	return fmt.Errorf("%q is not table, json or yaml", text)
}

// encode prints document as JSON or YAML.
func (c *cli) encode(f format, document any) error {
	data, err := json.MarshalIndent(document, "", "  ")
	if err == nil && f == asYAML {
		data, err = yamlfile.FromJSON(data) // the same names and forms as in JSON
	}
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(c.out, strings.TrimRight(string(data), "\n"))
	return err
}

// pageWidth is the number of columns to which tables and text are fitted.
const pageWidth = 100

// paint colours text on a terminal, unless NO_COLOR is set (no-color.org).
func (c *cli) paint(s console.Style, text string) string {
	if s == console.Plain || text == "" || !c.outTerminal || c.env("NO_COLOR") != "" || c.env("TERM") == "dumb" {
		return text
	}
	return "\x1b[" + string(s) + "m" + text + "\x1b[0m"
}

// printf and println write to standard output.
func (c *cli) printf(format string, args ...any) { fmt.Fprintf(c.out, format, args...) }
func (c *cli) println(args ...any)               { fmt.Fprintln(c.out, args...) }

// printResult returns err if it is set. Otherwise it prints answer as JSON or YAML, or by asText for the table format.
func printResult[T any](c *cli, output format, answer T, err error, asText func(T)) error {
	switch {
	case err != nil:
		return err
	case output != asTable:
		return c.encode(output, answer)
	}
	asText(answer)
	return nil
}

// messageCLI returns a copy of c for progress messages. It prints to standard error when standard output carries JSON or YAML.
func (c *cli) messageCLI(output format) *cli {
	aside := *c
	if output != asTable {
		aside.out = c.err
	}
	return &aside
}

// cell is one cell of a table, with its colour.
type cell struct {
	text  string
	style console.Style
}

// plain returns a table cell without colour.
func plain(text string) cell { return cell{text, console.Plain} }

// table is rows of cells, aligned by columns.
type table struct {
	indent string
	rows   [][]cell
	// whole is the number of leftmost columns that are never truncated, because users copy their values into other commands.
	whole int
}

// head adds a header row.
func (t *table) head(words ...string) {
	var row []cell
	for _, word := range words {
		row = append(row, cell{word, console.Dim})
	}
	t.rows = append(t.rows, row)
}

// row adds a row, and removes control characters from its cells.
func (t *table) row(cells ...cell) {
	for i := range cells {
		cells[i].text = printable.Line(cells[i].text)
	}
	t.rows = append(t.rows, cells)
}

// printTable prints the table. If it is wider than the page, the widest columns are truncated.
func (c *cli) printTable(t table) {
	widths := t.widths()
	for _, row := range t.rows {
		var line strings.Builder
		line.WriteString(t.indent)
		for i, cell := range row {
			text := console.Truncate(cell.text, widths[i])
			line.WriteString(c.paint(cell.style, text))
			if i < len(row)-1 {
				line.WriteString(strings.Repeat(" ", widths[i]-utf8.RuneCountInString(text)+2))
			}
		}
		c.println(strings.TrimRight(line.String(), " "))
	}
}

// widths returns the column widths, with the widest columns narrowed until the table fits the page.
func (t *table) widths() []int {
	var widths []int
	for _, row := range t.rows {
		for i, cell := range row {
			if i == len(widths) {
				widths = append(widths, 0)
			}
			widths[i] = max(widths[i], utf8.RuneCountInString(cell.text))
		}
	}
	for {
		total, longest := utf8.RuneCountInString(t.indent)+2*max(0, len(widths)-1), min(t.whole, len(widths)-1)
		for i, w := range widths {
			total += w
			if i >= t.whole && w > widths[longest] {
				longest = i
			}
		}
		if total <= pageWidth || widths[longest] < 8 {
			return widths
		}
		widths[longest]--
	}
}

// say prints a sentence after the prefix indent, wrapped to the page width with a hanging indent.
func (c *cli) say(indent, sentence string) {
	c.printWrapped(indent, strings.Repeat(" ", len(indent)-len(strings.TrimLeft(indent, " "))+2), sentence)
}

// printWrapped prints a sentence after the prefix line, wrapped to the page width. Further lines begin with hang.
func (c *cli) printWrapped(line, hang, sentence string) {
	for _, word := range strings.Fields(sentence) {
		if utf8.RuneCountInString(line)+utf8.RuneCountInString(word) > pageWidth-1 && strings.TrimSpace(line) != "" {
			c.println(strings.TrimRight(line, " "))
			line = hang
		}
		line += word + " "
	}
	c.println(strings.TrimRight(line, " "))
}

// sayf formats a sentence, and prints it wrapped to the page width after the prefix indent.
func (c *cli) sayf(indent, format string, args ...any) { c.say(indent, fmt.Sprintf(format, args...)) }

// plural returns a count with its noun, such as "1 error" or "2 errors".
func plural(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return fmt.Sprintf("%d %ss", n, what)
}
