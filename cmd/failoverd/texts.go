package main

import (
	"io"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/host/printable"
)

// filtered returns streams that filter out control characters, except for colour codes on a terminal.
func (s streams) filtered() streams {
	var colours []string
	if s.outTerminal {
		for _, style := range []console.Style{"0", console.Bold, console.Dim, console.Good, console.Warn, console.Bad} {
			colours = append(colours, "\x1b["+string(style)+"m")
		}
	}
	s.out, s.err = &printable.Writer{To: s.out, Keep: colours}, &printable.Writer{To: s.err, Keep: colours}
	return s
}

// unfiltered returns w without its filter of control characters, for output that moves the cursor or must stay byte for byte.
func unfiltered(w io.Writer) io.Writer {
	if filter, ok := w.(*printable.Writer); ok {
		return filter.To
	}
	return w
}

// readTextFlags validates --reason and --name before any request is sent, and records whether the output is JSON or YAML.
func (c *cli) readTextFlags(cmd *cobra.Command) error {
	for name, check := range map[string]func(string) error{"reason": printable.CheckReason, "name": printable.CheckName} {
		if flag := cmd.Flags().Lookup(name); flag != nil && flag.Value.String() != "" {
			if err := check(flag.Value.String()); err != nil {
				return usagef("--%s: %w", name, err)
			}
		}
	}
	if flag := cmd.Flags().Lookup("output"); flag != nil {
		c.forPrograms = format(flag.Value.String()) == asJSON || format(flag.Value.String()) == asYAML
	}
	return nil
}
