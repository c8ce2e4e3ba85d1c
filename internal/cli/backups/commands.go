package backups

import "github.com/failoverd/failoverd/internal/cli"

// Commands makes the commands of this package.
type Commands struct{ *cli.Kit }

// aside returns a copy of c that prints as cli.Kit.Aside does.
func (c *Commands) aside(output cli.Format) *Commands { return &Commands{c.Aside(output)} }
