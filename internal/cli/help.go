package cli

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
)

// setHelp makes the top-level help an overview of the commands. "help --all" prints the long form.
func setHelp(root *cobra.Command) {
	long := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		switch {
		case UnknownCommand(cmd, cmd.Flags().Args()) != nil: // run reports it
		case cmd == root:
			printOverview(cmd.OutOrStdout(), root)
		default:
			long(cmd, args)
		}
	})
	var all bool
	help := &cobra.Command{
		Use:   "help [COMMAND]",
		Short: "Explain a command",
		ValidArgsFunction: func(_ *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
			cmd, _, _ := root.Find(args)
			return subcommandNames(cmd), cobra.ShellCompDirectiveNoFileComp
		},
		RunE: func(_ *cobra.Command, args []string) error {
			cmd, rest, _ := root.Find(args) // it fails only for a root without Args
			if err := UnknownCommand(cmd, rest); err != nil {
				return err
			}
			cmd.InitDefaultHelpFlag()
			if all {
				long(cmd, nil)
				return nil
			}
			return cmd.Help()
		},
	}
	help.Flags().BoolVar(&all, "all", false, "describe every command, the connection flags and the exit codes")
	root.SetHelpCommand(help)
}

// printOverview prints a line on what each command does, and the names of its subcommands.
func printOverview(out io.Writer, root *cobra.Command) {
	fmt.Fprintf(out, "failoverd: %s\n\nUsage: failoverd COMMAND [flags]\n", root.Short)
	for _, section := range root.Groups() {
		fmt.Fprintf(out, "\n%s\n", section.Title)
		for _, cmd := range root.Commands() {
			if cmd.GroupID != section.ID {
				continue
			}
			fmt.Fprintf(out, "  %-16s %s\n", cmd.Name(), cmd.Short)
			if names := subcommandNames(cmd); len(names) > 1 {
				fmt.Fprintf(out, "  %-16s   %s\n", "", strings.Join(names, ", "))
			}
		}
	}
	fmt.Fprint(out, `
Examples:
  failoverd status                      the master and health of each product
  failoverd explain shop                what failoverd would do now, and why
  failoverd switchover shop --dry-run   the steps of a planned change of master
  failoverd demo                        a whole deployment on this machine

More:
  failoverd COMMAND --help              a command's flags and examples
  failoverd help --all                  how to connect, and the exit codes
  failoverd --version
`)
}

// subcommandNames returns the names of the subcommands that are not hidden.
func subcommandNames(cmd *cobra.Command) []string {
	var names []string
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() {
			names = append(names, sub.Name())
		}
	}
	return names
}
