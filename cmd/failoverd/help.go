package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
)

// setHelp makes the top-level help an overview that fits one screen. "help --all" prints the long form.
func setHelp(root *cobra.Command) {
	long := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		switch {
		case unknownCommand(cmd, cmd.Flags().Args()) != nil: // run reports it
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
			if err := unknownCommand(cmd, rest); err != nil {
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

// printOverview prints the names of the commands, a line for each heading.
func printOverview(out io.Writer, root *cobra.Command) {
	fmt.Fprintf(out, "failoverd: %s\n\nUsage: failoverd COMMAND [flags]\n\n", root.Short)
	for _, section := range root.Groups() {
		var commands []*cobra.Command
		var names []string
		for _, cmd := range root.Commands() {
			if cmd.GroupID == section.ID {
				commands, names = append(commands, cmd), append(names, cmd.Name())
			}
		}
		line := strings.Join(names, ", ")
		if len(commands) == 1 && commands[0].HasSubCommands() { // a group that has a heading to itself has room for its subcommands
			line += " [" + strings.Join(subcommandNames(commands[0]), "|") + "]"
			if room := 80 - 12; len(line) > room { // the rest goes below the first subcommand
				cut := strings.LastIndexByte(line[:room], '|') + 1
				line = line[:cut] + "\n" + strings.Repeat(" ", 12+len(names[0])+2) + line[cut:]
			}
		}
		fmt.Fprintf(out, "  %-10s%s\n", section.Title, line)
	}
	fmt.Fprint(out, `
Examples:
  failoverd status                      the master and health of each product
  failoverd explain shop                what failoverd would do now, and why
  failoverd switchover shop --dry-run   the steps of a planned change of master
  failoverd demo                        a whole deployment on this machine

More:
  failoverd COMMAND --help              a command's flags and examples
  failoverd help --all                  all commands, how to connect, exit codes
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
