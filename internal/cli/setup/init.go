package setup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/app/enroll"
	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/cli/backups"
	"github.com/failoverd/failoverd/internal/journal"
)

// InitCommand returns the command "init".
func (c *Commands) InitCommand() *cobra.Command {
	s := hostSetup{Commands: c}
	var in enroll.Installation
	backup := backups.InitBackup{Commands: &backups.Commands{Kit: c.Kit}}
	var noTokens bool
	cmd := &cobra.Command{
		Use:   "init --store URL [--product PRODUCT [--from-backup] [--site NAME --peer HOSTS]]",
		Short: "Found an installation on its first host, and print the next commands",
		Long: `Makes this host the first watcher: CA, keys, passwords, configuration and unit. Run it as root,
once for an installation. It shows what it will change, and asks. After any failure the same
command continues. At the end it prints a "failoverd enroll" for each host that is missing.

Backups and saved transactions are encrypted for a new identity, /etc/failoverd/identity.txt.
Watchers and dump servers get it when they enroll. Keep a copy of it elsewhere.

With --product, the MySQL server of this host becomes the master of that product, and keeps
its data. See "failoverd enroll --help" for what that changes. If it has replicas by file and
position, init switches all of them to GTIDs while clients go on writing. To examine them, it
creates the account failoverd_look and drops it again, also in a dry run.

With --from-backup, all hosts of an earlier installation are lost. This host's empty MySQL
server gets the product's newest backup with all of its binary log, and becomes the master.
The new installation takes the store over, and continues the backups there with the --identity.

With --site and --peer, the product is the read-only standby of that peer. init writes SQL for
the peer's master into a file, and waits until you have run it. An empty MySQL server gets a
clone of the peer, or with --from-backup its backup. One with data must have a dump of the peer
with its GTIDs. A peer without a name is one that failoverd does not manage, such as RDS.
With --peer-user, init examines such a peer, copies its settings and accounts, and then asks
for --dump-from.

The store's keys are taken from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. Without them the
watchers use the IAM role of their hosts. gs://BUCKET/PREFIX and
azblob://CONTAINER/PREFIX?account=NAME use each host's identity, or their vendor's variables.`,
		Example: `  failoverd init --store 's3://example-failoverd/prod?region=eu-central-1' --product shop --zone a
  failoverd init --store 's3://example-failoverd/prod?region=eu-central-1' --product shop --from-backup
  failoverd init --store s3://example-eu/prod --product shop --site eu --peer us=db1.us,db2.us
  failoverd init --store URL --product shop --site eu --peer SOURCE --peer-user admin --dry-run
  failoverd init --store file:///srv/failoverd --dry-run`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx := cmd.Context()
			in.Operator = cmp.Or(in.Operator, c.Env("SUDO_USER"), "root")
			if err := backup.AddTo(&in, s.options.Standby.Peer != ""); err != nil {
				return err
			}
			var err error
			if in.Encryption, err = readEncryption(backup.IdentityFile()); err != nil {
				return cli.UsageError(err)
			}
			err = s.run(ctx, func(o enroll.Options) ([]string, error) { return enroll.Init(ctx, in, o, &s) })
			if err != nil || s.dryRun {
				return err
			}
			modeFlags := " --identity COPY"
			if backup.RecordIdentity(ctx, in.Encryption.Recipients) {
				modeFlags = ""
			}
			if !noTokens {
				err = s.printNextCommands(ctx, in.Product, backup.DumpFlags(), modeFlags)
			}
			if advice := s.options.Standby.PeerAdvice(in.Product); advice != "" {
				c.Println("\n" + advice)
			}
			return err
		},
	}
	s.flags(cmd)
	backup.Flags(cmd)
	f := cmd.Flags()
	f.StringVar(&in.Store, "store", "", "the `URL` of the object store: s3://, gs://, azblob://, or file:///DIR on a shared disk")
	f.StringVar(&in.Product, "product", "", "make this host's MySQL server the master of this `product`")
	f.StringVar(&in.Operator, "operator", "", "the `name` in the first operator's certificate (default: who ran sudo, or root)")
	f.BoolVar(&noTokens, "no-tokens", false, "create and print no tokens")
	_ = cmd.MarkFlagRequired("store")
	return cmd
}

// printNextCommands creates an enrollment token for each host that the installation lacks, and prints what to run where. DumpFlags are
// added to the command for the backup host, and modeFlags to the one that sets the mode.
func (s *hostSetup) printNextCommands(ctx context.Context, product, dumpFlags, modeFlags string) error {
	client, err := enroll.RootClient()
	if err != nil {
		return err
	}
	status, err := client.Status(ctx, false)
	if err != nil {
		return err
	}
	tokens, err := client.Tokens(ctx)
	if err != nil {
		return err
	}
	missing, err := enroll.MissingHosts(len(status.Watchers), tokens, product)
	if err != nil {
		return err
	}
	if len(missing) > 0 {
		s.Println("\nRun these as root, in this order and within an hour. Keep them secret. For zones, add --zone NAME.")
	}
	for _, host := range missing {
		token, err := client.CreateToken(ctx, host.Token)
		if err != nil {
			return err
		}
		if slices.Contains(host.Token.Roles, journal.DumpHost) {
			token.Token += dumpFlags
		}
		comments := []string{describeNextHost(host)}
		if s.verbose {
			comments = append(comments, describeAccess(host.Token.Roles, product)...)
		}
		s.Printf("  # %s\n  failoverd enroll %s\n", strings.Join(comments, "\n  # "), token.Token)
	}
	if product == "" {
		s.Println("For more hosts: failoverd token create --role ROLE --product PRODUCT")
		return nil
	}
	if len(missing) > 0 {
		s.Printf("Then switch automatic failover on, here: failoverd mode %s auto%s\n", product, modeFlags)
	}
	s.Printf("Each host of your application needs its own token: failoverd token create --role web --product %s\n", product)
	return nil
}

// describeNextHost says where a token is to be used, and for which roles.
func describeNextHost(host enroll.NextHost) string {
	var roles []string
	for _, role := range host.Token.Roles {
		roles = append(roles, string(role))
	}
	where := cmp.Or(host.Replica, "a new host")
	if host.Replica == "" && host.Token.Product != "" {
		where += " with an empty MySQL"
	}
	return fmt.Sprintf("at %s: %s", where, strings.Join(roles, ", "))
}
