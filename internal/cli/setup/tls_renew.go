package setup

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/pki"
)

func (c *Commands) tlsRenewCommand() *cobra.Command {
	var dir, authority string
	var days int
	cmd := &cobra.Command{
		Use:   "renew [NAME...]",
		Short: "Renew all certificates of this installation, or those named",
		Long: `Makes new certificates for the same owners, roles and hosts, and puts each in the place of
the old one. The keys stay, so only the .crt files have to be copied to their owners, and
running programs use them without a restart. If one cannot be renewed, none is.

An enrolled host's certificate needs issuer.crt and issuer.key in the directory to go on
renewing itself.`,
		Example: `  failoverd tls renew
  failoverd tls renew w1 web1`,
		RunE: func(_ *cobra.Command, names []string) error {
			if days < 0 {
				return cli.Usagef("--days must be at least 1")
			}
			pairs, err := certsToRenew(dir, names)
			if err != nil {
				return err
			}
			renewal := pki.Renewal{CACert: filepath.Join(dir, "ca.crt"), CAKey: filepath.Join(dir, "ca.key"),
				Validity: time.Duration(days) * 24 * time.Hour}
			if authority != "" {
				renewal.Former = renewal.CACert
				renewal.CACert, renewal.CAKey = filepath.Join(authority, "ca.crt"), filepath.Join(authority, "ca.key")
			} else {
				// Without one, the warning below names the certificates that needed it.
				renewal.Issuer, _ = pki.LoadIssuer(renewal.CACert, filepath.Join(dir, "issuer.crt"), filepath.Join(dir, "issuer.key"))
			}
			selfRenewing := slices.DeleteFunc(slices.Clone(pairs), func(p pki.Pair) bool { return !cli.RenewsItself(p) })
			if err := renewal.Renew(pairs); err != nil {
				return err
			}
			for _, pair := range slices.DeleteFunc(selfRenewing, cli.RenewsItself) {
				fmt.Fprintf(c.Err, "failoverd: warning: %s no longer renews itself, because its issuer did not sign it. "+
					"Enroll its host again with a token of \"failoverd token create\"\n", pair.Cert)
			}
			return c.printRenewed(pairs, renewal)
		},
	}
	f := cmd.Flags()
	f.StringVar(&dir, "dir", ".", "where ca.crt, ca.key and the certificates are")
	f.StringVar(&authority, "authority", "", "`directory` of a new CA that signs them from now on")
	f.IntVar(&days, "days", 0, "how long they are valid; as long as the old ones were unless given")
	return cmd
}

// certsToRenew returns the named certificates in dir or, without names, all there that carry a role.
func certsToRenew(dir string, names []string) ([]pki.Pair, error) {
	var pairs []pki.Pair
	for _, name := range names {
		if strings.ContainsAny(name, "/\\") {
			return nil, cli.Usagef("%q is not the name of a certificate: give its owner's, and the directory with --dir", name)
		}
		file := filepath.Join(dir, strings.TrimSuffix(name, ".crt"))
		pairs = append(pairs, pki.Pair{Cert: file + ".crt", Key: file + ".key"})
	}
	if len(names) > 0 {
		return pairs, nil
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		name, isCertificate := strings.CutSuffix(entry.Name(), ".crt")
		if !isCertificate || entry.IsDir() {
			continue
		}
		file := filepath.Join(dir, name)
		cert, err := pki.Inspect(file + ".crt")
		if err != nil {
			return nil, err
		}
		if cert.Role != "" && cert.Role != pki.RoleIssuer { // else it is a CA's, or none of failoverd's
			pairs = append(pairs, pki.Pair{Cert: file + ".crt", Key: file + ".key"})
		}
	}
	if len(pairs) == 0 {
		return nil, fmt.Errorf("no certificate in %s: copy those to renew here from their owners (the .crt files are enough), "+
			"or make them with \"failoverd tls cert\"", dir)
	}
	return pairs, nil
}

// printRenewed lists the renewed certificates and where to copy them. It warns if the CA in by expires soon.
func (c *Commands) printRenewed(pairs []pki.Pair, by pki.Renewal) error {
	t := cli.Table{}
	t.Head("RENEWED", "VALID UNTIL", "COPY IT TO")
	for _, pair := range pairs {
		cert, err := pki.Inspect(pair.Cert)
		if err != nil {
			return err
		}
		to := cert.Role + " " + cert.Name
		if len(cert.Hosts) > 0 {
			to += " (" + strings.Join(cert.Hosts, ", ") + ")"
		}
		t.Row(cli.Plain(pair.Cert), cli.Plain(cert.NotAfter.UTC().Format(time.DateOnly)), cli.Plain(to))
	}
	c.PrintTable(t)
	c.Say("", "Copy each file over the old one there. The keys stay as they are, and running programs need no restart.")
	return c.warnOfCAExpiry(by.CACert)
}

// warnOfCAExpiry prints how to replace the CA if it expires within a year.
func (c *Commands) warnOfCAExpiry(caCert string) error {
	authority, err := pki.Inspect(caCert)
	if err != nil || authority.NotAfter.After(c.Now().AddDate(1, 0, 0)) {
		return err
	}
	c.Println()
	c.Sayf("", "The CA itself expires on %s, and every certificate with it. Replace it before that day:",
		authority.NotAfter.UTC().Format(time.DateOnly))
	c.Printf(`  1. failoverd tls ca --dir new
  2. cat %[1]s new/ca.crt >both.crt
     Copy both.crt over ca.crt on every machine, and restart failoverd on one after the other.
  3. failoverd tls renew --dir %[2]s --authority new
     Copy the certificates to their owners.
     For enrolled hosts, run "failoverd tls issuer --dir new" instead, copy its files to the watchers,
     restart them, and enroll every host again.
  4. mv new/ca.crt new/ca.key %[2]s
     Copy ca.crt to every machine, and restart failoverd on one after the other.
`, caCert, filepath.Dir(caCert))
	return nil
}
