package cli

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
)

// commonTasks fits a terminal of 80 by 24.
const commonTasks = `
  See what is wrong, and what to do   failoverd status
  Change the master, as planned       failoverd switchover PRODUCT
  Preview a forced failover           failoverd failover PRODUCT --dry-run
  Take back a wrong UPDATE or DELETE  failoverd undo --help
  Restore a table or a server         failoverd backup restore --help
  Free a full disk                    failoverd purge-logs PRODUCT
  Rebuild a broken replica            failoverd server rebuild PRODUCT SERVER
  Stop automation, until "resume"     failoverd pause PRODUCT --reason TEXT
  Check MySQL's settings              failoverd doctor
  Set it up, then "enroll" hosts      failoverd init --help

A PRODUCT is one database with its replicas. "status" lists them.

  failoverd COMMAND --help   a command's flags and examples
  failoverd help --all       every command, how to connect, and the exit codes
  failoverd report           an archive for a bug report
  failoverd demo             a whole deployment on this machine, to break
  failoverd --version
`

// setHelp makes the top-level help a list of the common tasks. "help --all" prints the rest.
func setHelp(root *cobra.Command) {
	long := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		switch {
		case UnknownCommand(cmd, cmd.Flags().Args()) != nil: // run reports it
		case cmd == root:
			fmt.Fprintf(cmd.OutOrStdout(), "failoverd: %s\n%s", root.Short, commonTasks)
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
			if all && cmd == root {
				printAll(cmd.OutOrStdout(), root)
				return nil
			}
			return cmd.Help()
		},
	}
	help.Flags().BoolVar(&all, "all", false, "describe every command, the connection flags and the exit codes")
	root.SetHelpCommand(help)
}

// printAll prints a line on what each command does, and the names of its subcommands.
func printAll(out io.Writer, root *cobra.Command) {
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
	fmt.Fprintf(out, "\nAlso: version, man, completion.\n\n%s\n", root.Long)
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

// listingOf returns the command line that lists all subcommands of cmd.
func listingOf(cmd *cobra.Command) string {
	if cmd.HasParent() {
		return cmd.CommandPath() + " --help"
	}
	return "failoverd help --all"
}
