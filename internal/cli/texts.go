package cli

import (
	"io"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/host/printable"
)

// Filtered returns streams that filter out control characters, except for colour codes on a terminal. Errors and logs also
// lose their secrets, among them those in args, the command line.
func (s Streams) Filtered(args []string) Streams {
	var colours []string
	if s.OutTerminal {
		for _, style := range []console.Style{"0", console.Bold, console.Dim, console.Good, console.Warn, console.Bad} {
			colours = append(colours, "\x1b["+string(style)+"m")
		}
	}
	s.Out = &printable.Writer{To: s.Out, Keep: colours}
	s.Err = &printable.Writer{To: s.Err, Keep: colours, HidesSecrets: true, Known: printable.SecretsIn(args)}
	return s
}

// Unfiltered returns w without its filter of control characters, for output that moves the cursor or must stay byte for byte.
func Unfiltered(w io.Writer) io.Writer {
	if filter, ok := w.(*printable.Writer); ok {
		return filter.To
	}
	return w
}

// readTextFlags validates --reason and --name before any request is sent, and records whether the output is JSON or YAML.
func (c *Kit) readTextFlags(cmd *cobra.Command) error {
	for name, check := range map[string]func(string) error{"reason": printable.CheckReason, "name": printable.CheckName} {
		if flag := cmd.Flags().Lookup(name); flag != nil && flag.Value.String() != "" {
			if err := check(flag.Value.String()); err != nil {
				return Usagef("--%s: %w", name, err)
			}
		}
	}
	if flag := cmd.Flags().Lookup("output"); flag != nil {
		c.ForPrograms = Format(flag.Value.String()) == AsJSON || Format(flag.Value.String()) == AsYAML
	}
	return nil
}
