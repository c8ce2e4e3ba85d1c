package services

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/mysql/datadir"
	"github.com/failoverd/failoverd/internal/mysql/local"
)

const (
	// handOverWait is how long a stopping mysqld waits for its role to move to another server. It is a little more than the leader takes at
	// most, and less than mysqld-stop.conf allows.
	handOverWait = 25 * time.Second
	// handOverRetry is how long to retry without a leader, enough for an election. If all watchers are down, it delays the shutdown.
	handOverRetry = 3 * time.Second
)

// HandOverCommand returns the command "hand-over", which moves a stopping server's duties to other servers.
func (c *Commands) HandOverCommand() *cobra.Command {
	var dataDir string
	cmd := &cobra.Command{
		Use:   "hand-over",
		Short: "Before MySQL stops, hand its duties to other servers",
		Long: `Runs on a database server before mysqld stops, by the drop-in mysqld-stop.conf.

A master hands over by a switchover, and an acker is replaced, so that writes go on. The
leading watcher decides, and answers within 20 seconds. It does nothing in observe mode. A
pause, or a brake that a person put on, keeps the master in place.

Only a server that is known to be equal takes over from a master. Without one, no failover
follows the stop, and the master is made writable again when it is back.

The command exits with 0 when the server is neither the master nor an acker afterwards. It
does not stop MySQL. It reads ` + cli.GuardEnvFile + `, as the guard does.

If failoverd is already changing the chain, the hand-over waits until that change has ended,
except for a rebuild or a repair that only commits empty transactions. While the master is down,
an acker is not replaced, because the failover may need its transactions.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			client, err := c.GuardClient()
			if err != nil {
				return err
			}
			if dataDir == "" {
				dataDir = local.ReadOptions(cmd.Context(), "").DataDir()
			}
			uuid, err := datadir.ServerUUID(dataDir)
			if err != nil {
				return cli.Exitf(cli.ExitFailed, "nothing was handed over: %v", err).WithHint("run this as root, and give --datadir if it is elsewhere")
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), handOverWait)
			defer cancel()
			client.RetryFor = min(client.RetryFor, handOverRetry)
			reply, err := client.HandOver(ctx, api.HandOverRequest{UUID: uuid})
			if err != nil {
				return err
			}
			for _, done := range reply.Done {
				c.Printf("%s: %s is done\n", reply.Product, done)
			}
			if !reply.Free {
				return cli.Exitf(cli.ExitRefused, "writes of %s still depend on %s: %s", reply.Product, reply.Server, reply.Why)
			}
			c.Printf("%s may stop: it is neither the master of %s nor an acker\n", reply.Server, reply.Product)
			return nil
		},
	}
	cmd.Flags().StringVar(&dataDir, "datadir", "", "the server's data `directory` (default: as in MySQL's option files)")
	return c.WithConnectionFlags(cmd)
}
