package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/app/enroll"
	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/host/textfile"
	"github.com/failoverd/failoverd/internal/pki/agekey"
)

func (c *Commands) backupIdentityCommand() *cobra.Command {
	var save string
	cmd := &cobra.Command{
		Use:   "identity PRODUCT [COPY]",
		Short: "Show that you keep a copy of the key that opens the backups",
		Long: `No backup can be read without the identity, the private key of the backups. Keep a copy of it
off these hosts and out of the store. Until you have shown that copy, the product has the
problem identity-not-kept.

COPY is a file, or "-" for standard input. It may be a password manager's note or export. Only
its public keys are sent to the watchers. Without COPY, the command names the file on this host
that is to be copied.

The watchers keep the identities of the dump service, and give them to the next one. --save
fetches them.`,
		Example: `  failoverd backup identity shop
  failoverd backup identity shop /media/safe/identity.txt
  ssh root@db1 failoverd backup identity shop - <identity.txt
  failoverd backup identity shop --save identity.txt`,
		Args:              cobra.RangeArgs(1, 2),
		ValidArgsFunction: c.CompleteProducts,
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case save != "" && len(args) > 1:
				return cli.Usagef("give either COPY or --save")
			case save != "":
				return c.saveIdentity(cmd.Context(), args[0], save)
			case len(args) == 1:
				return c.printIdentityAdvice(args[0])
			}
			return c.ShowIdentity(cmd.Context(), args[0], args[1])
		},
	}
	cmd.Flags().StringVar(&save, "save", "", "write the keys that the watchers have into this new `file`")
	return c.WithConnectionFlags(cmd)
}

// ShowIdentity tells the watchers that the file at path, or standard input for "-", is a person's copy of the backups' identity.
func (c *Commands) ShowIdentity(ctx context.Context, product, path string) error {
	keys, err := c.readCopy(ctx, product, path)
	if err != nil {
		return err
	}
	client, err := c.Client()
	if err == nil {
		err = client.KeepIdentity(ctx, product, keys.Recipients())
	}
	if err == nil {
		c.Sayf("", "This copy opens the backups of %s. Keep it off these hosts and out of the store.", product)
	}
	return err
}

// saveIdentity writes the keys that the watchers have of a product's backups into a new file.
func (c *Commands) saveIdentity(ctx context.Context, product, path string) error {
	client, err := c.Client()
	if err != nil {
		return err
	}
	held, err := client.ShareIdentities(ctx, product, wire.Identities{})
	if err != nil {
		return err
	}
	if len(held.Keys) == 0 {
		return cli.Exitf(cli.ExitRefused, "the watchers have no identity of %s that you may get", product).
			WithHint("run this as an operator. \"failoverd backup identity %s\" beside the dump slave names that host's file", product)
	}
	keys, err := agekey.Parse(strings.Join(held.Keys, "\n"))
	if err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return cli.Usagef("--save needs the name of a new file: %v", err)
	}
	_, err = file.WriteString(keys.File())
	if err := errors.Join(err, file.Sync(), file.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	c.Sayf("", "%s has the identity of the backups of %s. Keep it off these hosts and out of the store.", path, product)
	return nil
}

// identitiesHere returns the files in which this host has an identity for the product, the dump service's first. Some may be "".
func (c *Commands) identitiesHere(product string) []string {
	cfg, err := config.LoadDump(cmp.Or(c.Env("FAILOVERD_DUMP_CONFIG"), defaultDumpConfig))
	if err != nil || cfg.Product != product {
		return []string{c.EnrolledIdentity()}
	}
	return []string{cfg.IdentityFile(), cfg.Encryption.Identity, c.EnrolledIdentity()}
}

// printIdentityAdvice says which file of this host is to be kept, and how.
func (c *Commands) printIdentityAdvice(product string) error {
	path := cmp.Or(c.identitiesHere(product)...)
	if path == "" {
		return cli.Exitf(cli.ExitRefused, "this host has no identity of %s that you may read", product).
			WithHint("run this as root on the dump slave's host, or with --save FILE on a watcher. "+
				"If you have a copy, show it: failoverd backup identity %s COPY", product)
	}
	for _, sentence := range enroll.KeepIdentityAdvice(path, product) {
		c.Say("", sentence)
	}
	return nil
}

// isOriginal reports whether path is a file that this host's services use.
func (c *Commands) isOriginal(product, path string) bool {
	shown, err := os.Stat(path)
	return err == nil && slices.ContainsFunc(c.identitiesHere(product), func(own string) bool {
		original, err := os.Stat(own)
		return err == nil && os.SameFile(shown, original)
	})
}

// readCopy returns the keys in the file at path, or on standard input for "-".
func (c *Commands) readCopy(ctx context.Context, product, path string) (agekey.Identities, error) {
	if path == "-" {
		return c.readPastedCopy(ctx, product)
	}
	if c.isOriginal(product, path) {
		return nil, refuseOriginal(path)
	}
	keys, err := agekey.ReadFile(path)
	if _, unread := errors.AsType[*fs.PathError](err); unread { // the error is not shown, for the argument may be a part of the key
		return nil, cli.Usagef("COPY is no file that can be read: give the name of one, or \"-\" for standard input")
	}
	if err != nil {
		return nil, cli.UsageError(err)
	}
	return keys, nil
}

func (c *Commands) readPastedCopy(ctx context.Context, product string) (agekey.Identities, error) {
	if file, is := c.In.(*os.File); is && c.isOriginal(product, file.Name()) {
		return nil, refuseOriginal("standard input")
	}
	if c.InTerminal {
		fmt.Fprintln(c.Err, "Paste your copy of the identity, then press Enter and Ctrl-D.")
	}
	text, err := textfile.ReadFrom("standard input", c.Input(ctx))
	if err != nil {
		return nil, cli.UsageError(err)
	}
	keys, err := agekey.Parse(string(text))
	if err != nil {
		return nil, cli.Usagef("standard input: %v", err)
	}
	return keys, nil
}

func refuseOriginal(what string) error {
	return cli.Exitf(cli.ExitRefused, "%s is the original, which is lost with this host", what).
		WithHint("copy it to a safe place, such as your password manager. Then give \"-\" as the file, and paste that copy")
}

// RecordIdentity tells the new watchers that the identity with these public keys is kept elsewhere: it has outlived the lost hosts.
// It reports whether they were told.
func (b *InitBackup) RecordIdentity(ctx context.Context, recipients []string) bool {
	if len(recipients) == 0 || b.isOriginal(b.product, b.from.identity) {
		return false
	}
	client, err := enroll.RootClient()
	if err == nil {
		err = client.KeepIdentity(ctx, b.product, recipients)
	}
	if err != nil {
		fmt.Fprintf(b.Err, "failoverd: warning: the watchers were not told that you keep the identity: %v\n", err)
	}
	return err == nil
}
