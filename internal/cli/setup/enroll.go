package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/app/enroll"
	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/follow/proxy"
	"github.com/failoverd/failoverd/internal/host/textfile"
	"github.com/failoverd/failoverd/internal/pki/agekey"
)

// hostSetup holds the flags that "init" and "enroll" share, and prints the plan and progress of a host's set-up.
type hostSetup struct {
	*Commands
	options          enroll.Options
	dryRun, yes      bool
	peerPasswordFile string
	waitFlag         *pflag.Flag
	// brief is true if "init" or "enroll" prints only the short plan, what to decide or keep, and the next command.
	verbose, brief bool
	// waited is the last "waiting for" message, and waitedAt is when it was printed. waitBegan is when the running step began to wait.
	waited              string
	waitedAt, waitBegan time.Time
	// showsProgress is true while the terminal's last line has a finished step, and is to be overwritten.
	showsProgress bool
}

// lookWait is how far behind a replica of a chain without GTIDs may be, unless --wait is given. A stopped one looks the same until then.
const lookWait = 90 * time.Second

// flags adds the flags that "init" and "enroll" share to cmd.
func (s *hostSetup) flags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&s.options.Name, "name", "", "this host's `name` in failoverd (default: its short host name)")
	f.StringVar(&s.options.Address, "address", "", "the `address` or DNS name by which the other hosts reach this one (default: found out)")
	f.StringVar(&s.options.Zone, "zone", "", "this host's failure `domain`")
	f.DurationVar(&s.options.Wait, "wait", cli.RebuildWait, "how long to wait while its MySQL server, or a replica of it, gets no further")
	f.StringSliceVar(&s.options.WithoutReplicas, "without-replica", nil,
		"switch to GTIDs without the replica or reader at this `host`, which then stops replicating")
	s.waitFlag = f.Lookup("wait")
	s.standbyFlags(cmd)
	f.BoolVar(&s.dryRun, "dry-run", false, "show all that would change and what stands in the way, and change nothing")
	f.BoolVar(&s.verbose, "verbose", false, "show each step, file and setting, and not only the short plan")
	f.BoolVarP(&s.yes, "yes", "y", false, "do not ask, not even before a restart of MySQL")
}

// run runs do, the work of "init" or "enroll", with the options from the flags, and prints its outcome.
func (s *hostSetup) run(ctx context.Context, do func(enroll.Options) ([]string, error)) error {
	if err := s.CheckCanAsk(s.yes || s.dryRun, cli.YesOrDryRun); err != nil {
		return err
	}
	keys := api.StoreKeys{Access: s.Env("AWS_ACCESS_KEY_ID"), Secret: s.Env("AWS_SECRET_ACCESS_KEY")}
	switch {
	case (keys.Access == "") != (keys.Secret == ""):
		return cli.Usagef("AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY go together")
	case keys.Access != "" && s.Env("AWS_SESSION_TOKEN") != "":
		return cli.Usagef("the AWS keys in the environment are temporary, and the services would keep them: unset them, or give permanent ones")
	}
	s.options.StoreKeys, s.options.Version = keys, s.Version
	if s.options.LookWait = lookWait; s.waitFlag.Changed {
		s.options.LookWait = s.options.Wait
	}
	if err := s.readPeerPassword(ctx); err != nil {
		return err
	}
	s.brief = !s.verbose && !s.dryRun
	outcome, err := do(s.options)
	s.endProgress()
	return s.report(ctx, outcome, err)
}

// report prints outcome, the closing sentences of "init" or "enroll". If a set-up step failed, it returns an error that names the step.
func (s *hostSetup) report(ctx context.Context, outcome []string, err error) error {
	obstacles, refused := errors.AsType[*enroll.Obstacles](err)
	if refused {
		s.PrintFindings(obstacles.Findings)
	}
	if failed, begun := errors.AsType[*enroll.StepError](err); begun {
		cause := cli.ToExitError(ctx, failed.Err)
		const again = "the same command continues from here"
		stopped := &cli.ExitError{Code: cli.ExitFailed, Message: fmt.Sprintf("stopped at %q: %s", failed.Step, cause.Message),
			Reasons: cause.Reasons,
			Hint:    again}
		if cause.Hint != "" {
			stopped.Hint = cause.Hint + "; " + again
		}
		if cause.Code == cli.ExitUnknown {
			stopped.Code = cli.ExitUnknown
		}
		return stopped
	}
	if refused {
		return cli.Exitf(cli.ExitRefused, "refused, nothing was changed: %v", obstacles).
			WithHint("repair each error above, and give the same command again. The warnings need not be repaired first")
	}
	for _, sentence := range outcome {
		s.Say("", sentence)
	}
	return err
}

// EnrollCommand returns "failoverd enroll", which sets a host up with a one-time token.
func (c *Commands) EnrollCommand() *cobra.Command {
	s := hostSetup{Commands: c}
	var tokenFile, identity string
	var roles, proxies, targets []string
	cmd := &cobra.Command{
		Use:   "enroll TOKEN",
		Short: "Make this host a watcher, database server, dump server or web server",
		Long: `Gives this host the roles that the token names: keys, certificates, configuration and units.
Run it as root. It shows what it will change, and asks. After any failure the same command
continues.

A database server gets its settings, drop-ins, guard and accounts. The first one of a product
becomes the master and keeps its data; GTIDs are switched on while it runs. An empty server
is cloned. A replica keeps its data. Any other server with data is refused. With --site and
--peer, the first one founds a standby, as "failoverd init --help" describes.

A dump server is the dump slave, with the service that takes the backups. It continues the
retention, encryption, object lock and stores of the product's earlier backups. A web server
gets a proxy to the master at ` + enroll.DefaultProxy + `, unless you give --proxy or --target.

With "-" the token is read from standard input. Keys for the object store are taken from
AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, if the host is to have its own. For Google
and Azure see "failoverd store check --help".`,
		Example: `  failoverd enroll fd1/database/shop/… --zone b
  failoverd enroll --token-file token.txt --dry-run
  failoverd enroll --yes --target php=/etc/shop/db.php - <token.txt`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			token, err := c.readToken(cmd.Context(), args, tokenFile)
			if err == nil {
				err = parseHostOptions(&s.options, roles, proxies, targets)
			}
			if err == nil {
				s.options.Encryption, err = readEncryption(identity)
			}
			if err != nil {
				return cli.UsageError(err)
			}
			err = s.run(cmd.Context(), func(o enroll.Options) ([]string, error) { return enroll.Enroll(cmd.Context(), token, o, &s) })
			if advice := s.options.Standby.PeerAdvice(token.Product); err == nil && !s.dryRun && advice != "" {
				c.Println("\n" + advice)
			}
			return err
		},
	}
	s.flags(cmd)
	f := cmd.Flags()
	f.StringVar(&tokenFile, "token-file", "", "read the token from this `file`")
	f.StringSliceVar(&roles, "role", nil, "take only these of the token's roles, `ROLE,...`")
	f.StringArrayVar(&proxies, "proxy", nil, "web: lead connections to this port to the master, as `[PRODUCT=]HOST:PORT`; may be repeated")
	f.StringArrayVar(&targets, "target", nil, "web: keep a file up to date, as `KIND=PATH`; KIND is php, env, django.py or database.yml")
	f.StringVar(&s.options.BackupStore, "backup-store", "", "dump: the `URL` of the store for backups (default: as before, or the watchers')")
	f.StringVar(&identity, "identity", "", "dump: encrypt the backups for the age identity in this `file` (default: the installation's)")
	return cmd
}

// maxTokenSize limits how many bytes are read for an enrollment token. Real tokens are much shorter.
const maxTokenSize = 64 << 10

// readToken returns the enrollment token from args, from standard input if the argument is "-", or from the file at path.
func (c *Commands) readToken(ctx context.Context, args []string, path string) (api.Token, error) {
	if (len(args) == 0) == (path == "") {
		return api.Token{}, errors.New("give the token once: as the argument, with --token-file, or with \"-\" on standard input")
	}
	from := c.Input(ctx)
	switch source := cmp.Or(append(args, path)...); {
	case source == "-":
	case path == "":
		return api.ParseToken(source)
	default:
		file, err := textfile.Open(path)
		if err != nil {
			return api.Token{}, fmt.Errorf("--token-file: %w", err)
		}
		defer file.Close()
		from = file
	}
	text, err := io.ReadAll(io.LimitReader(from, maxTokenSize))
	if err != nil {
		return api.Token{}, fmt.Errorf("read the token: %w", err)
	}
	return api.ParseToken(string(textfile.Decode(text)))
}

// parseHostOptions adds the values of --role, --proxy and --target to o.
func parseHostOptions(o *enroll.Options, roles, proxies, targets []string) (err error) {
	if len(roles) > 0 {
		if o.Roles, err = api.ParseHostRoles(roles); err != nil {
			return fmt.Errorf("--role: %w", err)
		}
	}
	for _, text := range proxies {
		one, err := proxy.Parse(text)
		if err != nil {
			return fmt.Errorf("--proxy: %w", err)
		}
		o.Proxies = append(o.Proxies, one)
	}
	for _, text := range targets {
		one, err := enroll.ParseTarget(text)
		if err != nil {
			return fmt.Errorf("--target: %w", err)
		}
		o.Targets = append(o.Targets, one)
	}
	return nil
}

func (c *Commands) tlsRefreshCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "refresh",
		Short: "Renew this enrolled host's certificates when due, and its list of watchers",
		Long: `Asks the leader with each certificate of this host. One that has less than half a year left
is replaced; its key stays. /etc/failoverd/watchers gets the present watchers.
A service whose keys for the object store have changed is reloaded.

MySQL's certificate is replaced too, without a restart, when it is about to end or was lost.
One that you configured stays, and the watchers are told to accept it.

failoverd-refresh.timer runs this every minute on an enrolled host.

- If mysql.ca differs from tls.ca in watcher.yaml, "enroll" replaces no certificate or key, and
  prints "MySQL keeps its own keys".
- MySQL's certificate names the host's address, lasts as long as the CA, and cannot be revoked.
  That certificate gives no access to the watchers' API.
- An account with REQUIRE X509 accepts any enrolled host's certificate; use REQUIRE SUBJECT to
  limit that. "doctor" cannot see which CAs a server trusts.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			changed, err := enroll.Refresh(cmd.Context(), c.Version)
			for _, line := range changed {
				c.Println(line)
			}
			return err
		},
	}
}

// readEncryption reads the file of --identity. An empty path means no keys.
func readEncryption(path string) (enroll.Encryption, error) {
	keys, err := agekey.ReadFile(path)
	if err != nil {
		return enroll.Encryption{}, fmt.Errorf("--identity: %w", err)
	}
	return enroll.EncryptionWith(keys), nil
}
