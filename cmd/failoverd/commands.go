package main

import (
	"strings"

	"github.com/spf13/cobra"
)

func init() { cobra.EnableCommandSorting = false } // the help lists commands in the order of addCommands

// addCommands adds every command to root, under the headings of the help.
func (c *cli) addCommands(root *cobra.Command) {
	section := func(title string, commands ...*cobra.Command) {
		root.AddGroup(&cobra.Group{ID: title, Title: title + ":"})
		for _, cmd := range commands {
			cmd.GroupID = title
			root.AddCommand(cmd)
		}
	}
	watchers := c.watchersCommand()
	watchers.AddCommand(c.watchersAddCommand(), c.watchersRemoveCommand(), c.watchersTransferCommand(), c.watchersRecoverCommand(),
		c.watchersBootstrapCommand())

	section("Inspect", c.statusCommand(), c.topologyCommand(), c.historyCommand(), c.explainCommand(), c.doctorCommand(),
		c.errantCommand(), c.followersCommand(), c.checkCommand(), c.panelCommand())
	section("Operate", c.switchoverCommand(), c.failoverCommand(), c.ackCommand(), c.pauseCommand(), c.resumeCommand(), c.modeCommand(),
		c.brakeCommand(), c.verifyDataCommand(), c.waitCommand())
	section("Servers", commandGroup("server", "Add, rebuild and maintain the MySQL servers of a product",
		c.addServerCommand(), c.rebuildCommand(), c.maintenanceCommand(), c.markDeadCommand(), c.makeCandidateCommand(), c.handOverCommand()))
	section("Products", c.adoptCommand(), c.applyCommand(), c.inventoryCommand(), c.passwordsCommand(), c.rollingRestartCommand())
	section("Backups", commandGroup("backup", "Take, list, verify and restore backups in object stores",
		append(append([]*cobra.Command{c.backupRunCommand()}, c.snapshotCommands()...), c.backupLogCommand(), c.restoreCommand(),
			c.backupExportCommand(), c.drillCommand())...))
	section("Watchers", watchers)
	section("Set up", c.initCommand(), c.enrollCommand(), c.leaveCommand(), c.tokenCommand(), c.hostCommand(),
		c.grantsCommand(), c.tlsCommand(), c.keyCommand(), c.storeCommand(), c.notifyCommand())
	section("Run", c.serveCommand(), c.followCommand(), c.guardCommand(), c.rewindCommand(), newDemoCommand())
	root.AddCommand(versionCommand(c), manCommand(root), keepLoginsCommand(), c.rootMySQLCommand())
	c.addLegacyCommands(root)
}

// commandGroup returns a command that only holds subcommands. Alone, it prints its help.
func commandGroup(name, short string, commands ...*cobra.Command) *cobra.Command {
	group := &cobra.Command{Use: name, Short: short, Args: cobra.NoArgs}
	group.RunE = func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
	group.AddCommand(commands...)
	return group
}

// newSpelling is the key of a cobra annotation on hidden legacy commands. Its value is the command that replaces the legacy one.
const newSpelling = "new-spelling"

// addLegacyCommands adds the top-level commands of earlier releases, which scripts and units still use.
// They are hidden, and print no warning.
func (c *cli) addLegacyCommands(root *cobra.Command) {
	rehearse := c.switchoverCommand()
	_ = rehearse.Flags().Set("and-back", "true")
	for _, old := range []struct {
		name, now string
		cmd       *cobra.Command
	}{
		{"join", "watchers add", c.watchersAddCommand()},
		{"remove", "watchers remove", c.watchersRemoveCommand()},
		{"transfer", "watchers transfer", c.watchersTransferCommand()},
		{"recover", "watchers recover", c.watchersRecoverCommand()},
		{"add-server", "server add", c.addServerCommand()},
		{"rebuild", "server rebuild", c.rebuildCommand()},
		{"maintenance", "server maintenance", c.maintenanceCommand()},
		{"dead", "server mark-dead", c.markDeadCommand()},
		{"raise", "server make-candidate", c.makeCandidateCommand()},
		{"dump", "backup run", c.backupRunCommand()},
		{"snapshot", "backup", commandGroup("snapshot", "Take, list and verify backups", c.snapshotCommands()...)},
		{"restore", "backup restore", c.restoreCommand()},
		{"drill", "backup drill", c.drillCommand()},
		{"rehearse", "switchover --and-back", rehearse},
	} {
		cmd := old.cmd
		cmd.Use = old.name + strings.TrimPrefix(cmd.Use, cmd.Name())
		cmd.Long = strings.TrimSpace("This is the old spelling of \"failoverd " + old.now + "\".\n\n" + cmd.Long)
		cmd.Hidden, cmd.Annotations = true, map[string]string{newSpelling: old.now}
		root.AddCommand(cmd)
	}
}

// walkCommands calls visit for cmd and for every command below it.
func walkCommands(cmd *cobra.Command, visit func(*cobra.Command)) {
	visit(cmd)
	for _, sub := range cmd.Commands() {
		walkCommands(sub, visit)
	}
}
