package setup

import (
	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api"
)

func (c *Commands) tlsUnverifyCommand() *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use:   "unverify PRODUCT SERVER --reason TEXT",
		Short: "Let the watchers log in at a MySQL server that presents another certificate",
		Long: `The watchers send no password to a server that no longer presents its certificate of this
installation. Run this after you have replaced that certificate, or added a proxy that ends
TLS. Whatever answers at the server's address then gets the watchers' MySQL passwords.

It works while a failover waits for the server, and needs an operator of all products. The
server is verified again once it presents a certificate of this installation.`,
		Example:           `  failoverd tls unverify shop db2 --reason "behind our proxy"`,
		Args:              cobra.ExactArgs(2),
		ValidArgsFunction: c.CompleteServers,
		RunE: func(cmd *cobra.Command, args []string) error {
			client, err := c.Client()
			if err != nil {
				return err
			}
			if err := client.Unverify(cmd.Context(), args[0], api.UnverifyRequest{Server: args[1], Reason: reason}); err != nil {
				return err
			}
			c.Printf("the watchers do not ask %s for a certificate of this installation until it presents one\n", args[1])
			return nil
		},
	}
	cmd.Flags().StringVar(&reason, "reason", "", "the reason, for the history")
	_ = cmd.MarkFlagRequired("reason")
	return c.WithConnectionFlags(cmd)
}
