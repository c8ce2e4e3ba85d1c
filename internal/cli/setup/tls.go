package setup

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/pki"
)

// TLSCommand returns the command "tls".
func (c *Commands) TLSCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "tls",
		Short: "Make, show and revoke the certificates of this installation",
		Long: `Each installation has one certificate authority (CA). Every certificate carries its owner's
role: watcher, operator, viewer, follower (web servers), dump or guard (database servers). It
can be bound to products. Create the CA once, keep ca.key off the servers, and give each owner
its own certificate and key.`,
		Example: `  failoverd tls ca
  failoverd tls cert --role watcher --name w1 --host w1.example.net,10.0.0.11
  failoverd tls cert --role operator --name alice
  failoverd tls cert --role viewer --name bob --product shop
  failoverd tls renew
  failoverd tls revoke --role viewer --name bob`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(c.tlsCACommand(), c.tlsIssuerCommand(), c.tlsCertCommand(), c.tlsRenewCommand(), c.tlsShowCommand(),
		c.tlsRefreshCommand(), c.tlsRevokeCommand(), c.tlsRevokedCommand(), c.tlsUnverifyCommand())
	return cmd
}

func (c *Commands) tlsCACommand() *cobra.Command {
	var dir string
	cmd := &cobra.Command{
		Use:   "ca",
		Short: "Create the CA: ca.crt and ca.key",
		Args:  cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			if err := os.MkdirAll(dir, 0o700); err != nil {
				return err
			}
			cert, key := filepath.Join(dir, "ca.crt"), filepath.Join(dir, "ca.key")
			if err := pki.CreateCA(cert, key); err != nil {
				return hintIfExists(err, "a new CA would lock out every certificate of the old one")
			}
			c.Printf("%s goes to every watcher, operator and web server; %s stays where you issue certificates\n", cert, key)
			return nil
		},
	}
	cmd.Flags().StringVar(&dir, "dir", ".", "where to write")
	return cmd
}

// tlsIssuerCommand returns "tls issuer", which creates the intermediate CA that signs the certificates of enrolling hosts.
func (c *Commands) tlsIssuerCommand() *cobra.Command {
	var dir string
	cmd := &cobra.Command{
		Use:   "issuer",
		Short: "Create the intermediate CA with which watchers enroll hosts: issuer.crt and issuer.key",
		Args:  cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			file := func(name string) string { return filepath.Join(dir, name) }
			if err := pki.CreateIssuer(file("ca.crt"), file("ca.key"), file("issuer.crt"), file("issuer.key")); err != nil {
				return hintIfExists(err, "copy the issuer that is there to the watchers")
			}
			c.Printf("%s and %s go to every watcher; they sign for machines, never for an operator or a viewer\n", file("issuer.crt"),
				file("issuer.key"))
			return nil
		},
	}
	cmd.Flags().StringVar(&dir, "dir", ".", "where ca.crt and ca.key are, and where to write")
	return cmd
}

func (c *Commands) tlsCertCommand() *cobra.Command {
	var dir string
	var days int
	var browser bool
	var request pki.Request
	cmd := &cobra.Command{
		Use:   "cert --role ROLE --name NAME",
		Short: "Issue a certificate: NAME.crt and NAME.key",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if request.Name == "" || strings.ContainsAny(request.Name, "/\\") {
				return cli.Usagef("--name %q cannot be a file's name", request.Name)
			}
			if !slices.Contains(pki.Roles, request.Role) {
				return cli.Usagef("--role %q is not one of %s", request.Role, strings.Join(pki.Roles, ", "))
			}
			if request.Role == pki.RoleWatcher && len(request.Hosts) == 0 {
				return cli.Usagef("a watcher needs --host: the names and IP addresses under which the others, operators and web servers reach it")
			}
			if request.Name == "ca" || request.Name == "issuer" {
				return cli.Usagef("--name %s would take the files of the CA: choose another name", request.Name)
			}
			if request.Role == pki.RoleWatcher && len(request.Products) > 0 {
				return cli.Usagef("a watcher watches all products: leave --product out")
			}
			if cmd.Flags().Changed("product") && (len(request.Products) == 0 || slices.ContainsFunc(request.Products, cli.IsNotPlainWord)) {
				return cli.Usagef("--product %q is not a list of products' names", strings.Join(request.Products, ","))
			}
			if days < 1 {
				return cli.Usagef("--days must be at least 1")
			}
			request.Validity = time.Duration(days) * 24 * time.Hour
			file := func(name string) string { return filepath.Join(dir, name) }
			cert, key := file(request.Name+".crt"), file(request.Name+".key")
			old, _ := pki.Inspect(cert) // most often there is none
			if err := pki.Issue(file("ca.crt"), file("ca.key"), cert, key, request); err != nil {
				return hintIfExists(err, "\"failoverd tls renew "+request.Name+"\" renews it")
			}
			made, err := pki.Inspect(cert)
			if err != nil {
				return err
			}
			c.Printf("%s and %s, for the role %s, valid until %s\n", cert, key, roleOf(made), made.NotAfter.UTC().Format(time.DateOnly))
			if old.Role != "" {
				c.Printf("The old pair stays valid until you revoke it:\n  failoverd tls revoke --role %s --name %s --key-id %s\n", old.Role,
					cli.ShellQuote(old.Name), old.Key)
			}
			if with, err := c.FindConnection(); err == nil && with.HasCertificate() && len(request.Products) > 0 {
				if client, err := c.Client(); err == nil { // the CA may be on a machine that reaches no watcher
					c.warnOfUnknownProducts(cmd.Context(), client, request.Products...)
				}
			}
			if browser {
				bundle := file(request.Name + ".p12")
				password, err := pki.WritePKCS12(file("ca.crt"), cert, key, bundle)
				if err != nil {
					return hintIfExists(err, "move it away first")
				}
				c.Printf("%s is for a browser, and its password is %s\n", bundle, password)
			}
			return c.warnOfCAExpiry(file("ca.crt"))
		},
	}
	f := cmd.Flags()
	f.BoolVar(&browser, "p12", false, "also write NAME.p12, to open the control panel with in a browser")
	f.StringVar(&dir, "dir", ".", "where ca.crt and ca.key are, and where to write")
	f.StringVar(&request.Role, "role", "", "one of "+strings.Join(pki.Roles, ", "))
	f.StringVar(&request.Name, "name", "", "the owner's name, as logs and the history show it")
	f.StringSliceVar(&request.Hosts, "host", nil, "`name or IP` under which the owner is reached; a watcher needs one")
	f.StringSliceVar(&request.Products, "product", nil, "the only `products` that it is valid for (default all)")
	f.IntVar(&days, "days", 365, "how long it is valid")
	f.BoolVar(&request.Replace, "replace", false, "put a new pair in place of the old one, with another key; running programs notice it")
	_ = cmd.MarkFlagRequired("role")
	_ = cmd.MarkFlagRequired("name")
	_ = cmd.RegisterFlagCompletionFunc("role", cobra.FixedCompletions(pki.Roles, cobra.ShellCompDirectiveNoFileComp))
	return cmd
}

// roleOf returns the role of a certificate, with the products that it is bound to.
func roleOf(cert pki.Certificate) string {
	if len(cert.Products) > 0 {
		return cert.Role + " of " + strings.Join(cert.Products, ", ")
	}
	return cmp.Or(cert.Role, "authority")
}

// hintIfExists turns a "file exists" error into a refusal with hint. Other errors pass unchanged.
func hintIfExists(err error, hint string) error {
	if errors.Is(err, fs.ErrExist) {
		return &cli.ExitError{Code: cli.ExitRefused, Message: err.Error(), Hint: hint, Cause: err}
	}
	return err
}

func (c *Commands) tlsShowCommand() *cobra.Command {
	var output cli.Format
	cmd := &cobra.Command{
		Use:   "show FILE...",
		Short: "Show whose certificates these are and when they expire",
		Args:  cobra.MinimumNArgs(1),
		RunE: func(_ *cobra.Command, files []string) error {
			certificates := map[string]pki.Certificate{}
			t := cli.Table{}
			t.Head("FILE", "ROLE", "NAME", "HOSTS", "EXPIRES")
			for _, path := range files {
				cert, err := pki.Inspect(path)
				if err != nil {
					return err
				}
				certificates[path] = cert
				role, look := roleOf(cert), console.Plain
				left := cert.NotAfter.Sub(c.Now())
				expires := fmt.Sprintf("%s, in %d days", cert.NotAfter.UTC().Format("2006-01-02"), int(left.Hours()/24))
				switch {
				case left <= 0:
					expires, look = cert.NotAfter.UTC().Format("2006-01-02")+", expired", console.Bad
				case left < 30*24*time.Hour:
					look = console.Warn
				}
				t.Row(cli.Plain(path), cli.Plain(role), cli.Plain(cert.Name), cli.Plain(strings.Join(cert.Hosts, ",")), cli.Styled(expires, look))
			}
			if output != cli.AsTable {
				return c.Encode(output, certificates)
			}
			c.PrintTable(t)
			if ca := slices.IndexFunc(files, func(path string) bool { return certificates[path].Role == "" }); ca >= 0 {
				return c.warnOfCAExpiry(files[ca])
			}
			return nil
		},
	}
	cli.AddFormatFlag(cmd, &output)
	return cmd
}
