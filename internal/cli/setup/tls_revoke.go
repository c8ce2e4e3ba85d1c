package setup

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/pki"
)

func (c *Commands) tlsRevokeCommand() *cobra.Command {
	var ask api.RevokeRequest
	var yes bool
	cmd := &cobra.Command{
		Use:   "revoke [FILE]",
		Short: "Take the access of a certificate back, with its panel sessions",
		Long: `Every watcher refuses the certificate within seconds, also on open connections, and the panel
sessions and links that it issued end. This cannot be undone, and a renewal does not help.

With FILE it revokes the key of that certificate. With --role and --name it revokes every
certificate that this owner has now; one that you make later, with a new key, works.`,
		Example: `  failoverd tls revoke --role operator --name bob --reason "left the company"
  failoverd tls revoke web1.crt`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, files []string) error {
			if err := setRevokeTarget(&ask, files); err != nil {
				return err
			}
			if err := c.CheckCanAsk(yes || ask.DryRun, cli.YesOrDryRun); err != nil {
				return err
			}
			client, err := c.Client()
			if err != nil {
				return err
			}
			return c.revoke(cmd.Context(), client, ask, yes)
		},
	}
	f := cmd.Flags()
	f.StringVar(&ask.Role, "role", "", "the owner's role: one of "+strings.Join(pki.Roles, ", "))
	f.StringVar(&ask.Name, "name", "", "the owner's name")
	f.StringVar(&ask.Product, "product", "", "only the owner's certificates that are bound to this `product`")
	f.StringVar(&ask.Key, "key-id", "", "only the owner's key with this `ID`, which \"tls cert --replace\" prints")
	f.StringVar(&ask.Reason, "reason", "", "why, for the history")
	f.BoolVar(&ask.Own, "own", false, "also if it is the certificate that you use now")
	f.BoolVar(&ask.DryRun, "dry-run", false, "only show what would be done")
	cli.AddYesFlag(cmd, &yes)
	_ = cmd.RegisterFlagCompletionFunc("role", cobra.FixedCompletions(pki.Roles, cobra.ShellCompDirectiveNoFileComp))
	return c.WithConnectionFlags(cmd)
}

// setRevokeTarget fills the request's owner and key from a certificate file, or checks that the flags name an owner.
func setRevokeTarget(ask *api.RevokeRequest, files []string) error {
	switch {
	case len(files) == 0 && (ask.Role == "" || ask.Name == ""):
		return cli.Usagef("give the certificate's file, or its owner with --role and --name")
	case len(files) == 0:
		return nil
	case ask.Role+ask.Name+ask.Product+ask.Key != "":
		return cli.Usagef("a file names the certificate: leave --role, --name, --product and --key-id out")
	}
	cert, err := pki.Inspect(files[0])
	if err != nil {
		return cli.UsageError(err)
	}
	if cert.Role == "" || cert.Role == pki.RoleIssuer {
		return cli.Usagef("%s is the certificate of a CA, which cannot be revoked: replace the CA, as docs/access.md describes", files[0])
	}
	ask.Role, ask.Name, ask.Key = cert.Role, cert.Name, cert.Key
	return nil
}

// revoke revokes certificates, after confirmation unless yes (--yes) is set.
func (c *Commands) revoke(ctx context.Context, client *api.Client, ask api.RevokeRequest, yes bool) error {
	preview := ask
	preview.DryRun = true
	reply, err := client.Revoke(ctx, preview)
	if err != nil {
		return err
	}
	owner := journal.Revocation{Role: ask.Role, Name: ask.Name, Product: ask.Product}.Owner()
	what := "every certificate that " + owner + " has now"
	if ask.Key != "" {
		what = "the key " + shortKey(ask.Key) + " of " + owner
	}
	if reply.Already {
		c.Printf("%s is revoked already\n", what)
		return nil
	}
	c.printRevocation(what, ask, reply)
	if ask.DryRun {
		return nil
	}
	if err := c.ConfirmUnless(ctx, yes, "Revoke it? This cannot be undone."); err != nil {
		return err
	}
	if _, err := client.Revoke(ctx, ask); err != nil {
		return err
	}
	c.Println("revoked: the watchers refuse it from now on")
	return nil
}

// printRevocation prints which access ends with a certificate's revocation, and which remains. what describes the certificates.
func (c *Commands) printRevocation(what string, ask api.RevokeRequest, reply api.RevokeReply) {
	c.Sayf("", "This revokes %s.", what)
	for _, s := range reply.Sessions {
		c.Printf("  ends the panel session %s of %s\n", s.ID, s.Name)
	}
	switch {
	case ask.Key != "":
		c.Say("note: ", "other keys of this owner stay valid; --role and --name alone revoke them all")
	case !reply.Seen && len(reply.Others) > 0:
		c.Sayf("note: ", "the leader has seen no such certificate since it started, so check the spelling; it has seen %s",
			strings.Join(reply.Others, ", "))
	case !reply.Seen:
		c.Say("note: ", "the leader has seen no such certificate since it started, so check the spelling and the role")
	}
	if ask.Role == pki.RoleWatcher {
		c.Say("note: ", "a watcher also holds MySQL passwords, the signing key and perhaps issuer.key; docs/access.md says how to replace them")
	}
}

// shortKey returns enough of a key's ID for a person to tell it from others.
func shortKey(id string) string { return id[:min(12, len(id))] }

func (c *Commands) tlsRevokedCommand() *cobra.Command {
	var output cli.Format
	cmd := &cobra.Command{
		Use:   "revoked",
		Short: "List the revoked certificates",
		Args:  cobra.NoArgs,
		RunE: c.WithClient(func(ctx context.Context, client *api.Client, _ []string) error {
			all, err := client.Revocations(ctx)
			switch {
			case err != nil:
				return err
			case output != cli.AsTable:
				return c.Encode(output, all)
			case len(all) == 0:
				c.Println("no certificate is revoked")
				return nil
			}
			t := cli.Table{}
			t.Head("OWNER", "KEYS", "REVOKED", "BY", "REFUSED", "REASON")
			for _, r := range all {
				keys, refused := "all until then", ""
				if r.Token != "" {
					keys = "all of a token"
				} else if r.Before.IsZero() {
					keys = shortKey(strings.Join(r.Keys, ""))
				}
				if !r.RefusedAt.IsZero() {
					refused = cli.UTCText(r.RefusedAt)
				}
				t.Row(cli.Plain(r.Owner()), cli.Plain(keys), cli.Plain(cli.UTCText(r.At)), cli.Plain(r.Actor), cli.Plain(refused), cli.Plain(r.Reason))
			}
			c.PrintTable(t)
			return nil
		}),
	}
	cli.AddFormatFlag(cmd, &output)
	return c.WithConnectionFlags(cmd)
}
