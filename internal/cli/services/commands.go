package services

import "github.com/failoverd/failoverd/internal/cli"

// Commands makes the commands of this package.
type Commands struct{ *cli.Kit }
