package main

import (
	"cmp"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"

	"github.com/failoverd/failoverd/internal/cli"
)

// version is set by the linker: -X main.version=1.2.3.
var version string

// buildInfo holds the version, revision and platform of this binary.
type buildInfo struct {
	Version  string `json:"version"`
	Revision string `json:"revision,omitempty"`
	Time     string `json:"time,omitempty"` // commit time of the revision
	Modified bool   `json:"modified,omitempty"`
	Go       string `json:"go"`
	Platform string `json:"platform"`
}

func currentBuild() buildInfo {
	b := buildInfo{Version: version, Go: runtime.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH}
	info, ok := debug.ReadBuildInfo()
	if ok && b.Version == "" && info.Main.Version != "(devel)" {
		b.Version = info.Main.Version
	}
	b.Version = cmp.Or(b.Version, "dev")
	if ok {
		for _, s := range info.Settings {
			switch s.Key {
			case "vcs.revision":
				b.Revision = s.Value
			case "vcs.time":
				b.Time = s.Value
			case "vcs.modified":
				b.Modified = s.Value == "true"
			}
		}
	}
	return b
}

// buildVersion returns the version of this binary.
func buildVersion() string { return currentBuild().Version }

func versionCommand(c *cli.Kit) *cobra.Command {
	var output cli.Format
	cmd := &cobra.Command{
		Use:   "version",
		Short: "Print the version",
		Long:  "Print the version, the commit and the platform of this program.\n\n\"failoverd --version\" prints the same line.",
		Args:  cobra.NoArgs,
		RunE:  func(*cobra.Command, []string) error { return printVersion(c, output) },
	}
	cli.AddFormatFlag(cmd, &output)
	return cmd
}

func printVersion(c *cli.Kit, output cli.Format) error {
	b := currentBuild()
	if output != cli.AsTable {
		return c.Encode(output, b)
	}
	line := "failoverd " + b.Version
	if b.Revision != "" {
		line += " (" + b.Revision[:min(12, len(b.Revision))] + ")"
	}
	_, err := fmt.Fprintf(c.Out, "%s, %s, %s\n", line, b.Go, b.Platform)
	return err
}

// manCommand returns the "man" command, which writes the manual pages of root and its subcommands.
func manCommand(root *cobra.Command) *cobra.Command {
	return &cobra.Command{
		Use:   "man DIR",
		Short: "Write the manual pages into a directory",
		Args:  cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			if err := os.MkdirAll(args[0], 0o755); err != nil {
				return err
			}
			root.DisableAutoGenTag = true // the same source gives the same pages
			return doc.GenManTree(root, &doc.GenManHeader{Section: "1", Source: "failoverd " + buildVersion(), Manual: "failoverd"}, args[0])
		},
	}
}
