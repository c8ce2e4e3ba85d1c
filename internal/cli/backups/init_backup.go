package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/app/dump"
	"github.com/failoverd/failoverd/internal/app/enroll"
	"github.com/failoverd/failoverd/internal/backup"
	"github.com/failoverd/failoverd/internal/backup/load"
	"github.com/failoverd/failoverd/internal/backup/scratch"
	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/snapshot/restore"
	"github.com/failoverd/failoverd/internal/topology"
)

// InitBackup holds the flags of "init --from-backup" and restores the backup that they select. It implements enroll.Backup.
type InitBackup struct {
	*Commands
	fromBackup bool // --from-backup is set
	ofPeer     bool // the backups are those of a standby's peer, which goes on writing them
	// product is the product to restore, and store has its backups. An empty store means the watchers' own.
	product, store string
	chosenMethod   string
	planned        restore.Plan
	restoreFlags
}

// Flags adds --from-backup and its related flags to cmd.
func (b *InitBackup) Flags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.BoolVar(&b.fromBackup, "from-backup", false, "restore the product into this host's empty MySQL server, and take the store over")
	f.StringVar(&b.store, "backup-store", "", "with --from-backup: the `URL` of the store with the backups (default: --store)")
	f.StringVar(&b.from.identity, "identity", "", "with --from-backup: the `file` identity.txt that you have kept, which opens the backups")
	f.StringVar(&b.toTime, "to-time", "", "with --from-backup: stop before changes that were committed after this `time`: "+cli.PastTimeHelp)
	f.StringVar(&b.before, "before", "", "with --from-backup: stop before the transaction with this `GTID`")
	f.Uint64Var(&b.timeline, "timeline", 0, "with --from-backup: follow the timeline with this `number` (default: the current one)")
	f.StringVar(&b.id, "snapshot", "", "with --from-backup: the snapshot of this `name`, without later changes unless --to-time asks")
	f.StringVar(&b.chosenMethod, "method", "", "with --from-backup: `auto` takes a physical base if that is faster, and logical never")
	inClearFlag(cmd, &b.inClear)
	cmd.MarkFlagsMutuallyExclusive("to-time", "before")
}

// AddTo validates the flags and, if --from-backup is set, makes b the backup that the new installation starts from.
func (b *InitBackup) AddTo(in *enroll.Installation, standby bool) error {
	switch {
	case !b.fromBackup && (b.store+b.from.identity+b.toTime+b.before+b.id+b.chosenMethod != "" || b.timeline != 0 || b.inClear):
		return cli.Usagef("--backup-store, --identity, --in-clear, --to-time, --before, --method, --timeline and --snapshot need --from-backup")
	case !b.fromBackup:
		return nil
	case !slices.Contains([]restore.Method{"", restore.Faster, restore.Logical}, restore.Method(b.chosenMethod)):
		return cli.Usagef("--method %q is not auto or logical", b.chosenMethod)
	case in.Product == "":
		return cli.Usagef("--from-backup needs --product, the name under which the backups were made")
	case standby && (b.store == "" || b.store == in.Store):
		return cli.Usagef("with --peer, --from-backup needs --backup-store with the peer's store, and --store with another one for this site")
	}
	b.product, b.from.stores = in.Product, []string{cmp.Or(b.store, in.Store)}
	b.output, b.workers = cli.AsTable, restore.Workers(runtime.GOMAXPROCS(0))
	if err := b.parse(); err != nil {
		return cli.UsageError(err)
	}
	in.Backup, b.ofPeer = b, standby
	return nil
}

// Describe returns which snapshot and point in time the restore would reach.
func (b *InitBackup) Describe(ctx context.Context) (string, error) {
	repository, _, err := b.openRepository(ctx, b.from, b.product)
	if err != nil {
		return "", err
	}
	choice, err := b.plan(ctx, repository)
	if err != nil {
		return "", b.explainChooseError(err, b.product, choice.Manifest, b.restoreFlags)
	}
	if _, err := choice.Schema(ctx); err != nil && choice.Manifest.Logical() { // a base has a fallback
		return "", err
	}
	if !b.ofPeer {
		if err := enroll.CheckChainLost(ctx, repository, b.product); err != nil {
			return "", err
		}
	}
	text := fmt.Sprintf("%s as of %s, from snapshot %s", b.product, cli.UTCText(choice.EndTime()), choice.Manifest.ID)
	if !b.until.IsZero() {
		text += ", for --to-time " + b.TimeText(b.until)
	}
	return text + " (recovery time: " + cli.RecoveryTimeText(backup.RecoveryTimeOf(choice.Estimate(), choice.Manifest.Physical)) + ")", nil
}

// plan chooses as a drill does. Restore goes by that choice.
func (b *InitBackup) plan(ctx context.Context, repository *snapshot.Repository) (_ restore.Plan, err error) {
	machine, method := dump.ThisMachine(""), cmp.Or(restore.Method(b.chosenMethod), restore.Faster)
	if _, err := machine.Version(ctx); err != nil && method == restore.Faster { // rows need no mysqld on the PATH
		method = restore.Logical
	}
	b.planned, err = restore.PlanNewServer(ctx, repository, b.wanted(), method, machine)
	return b.planned, err
}

// Policy returns the product's failover policy, which is stored with its backups.
func (b *InitBackup) Policy(ctx context.Context) (topology.Policy, error) {
	repository, _, err := b.openAllStores(ctx, b.from, b.product) // a slow store is waited for, or the product would get the default policy
	if err != nil {
		return topology.Policy{}, err
	}
	policy, err := snapshot.ReadProductPolicy(ctx, repository.Stores[0].Store, b.product)
	if errors.Is(err, object.ErrNotFound) {
		err = errors.New("releases up to 0.3.0 did not store it")
	}
	return policy, err
}

// Settings returns the product's MySQL variables, which are stored with its policy.
func (b *InitBackup) Settings(ctx context.Context) (map[string]string, error) {
	repository, _, err := b.openAllStores(ctx, b.from, b.product)
	if err != nil {
		return nil, err
	}
	settings, err := snapshot.ReadProductSettings(ctx, repository.Stores[0].Store, b.product)
	if errors.Is(err, object.ErrNotFound) || (err == nil && settings == nil) {
		err = errors.New("releases up to 0.8.0 did not store them")
	}
	return settings, err
}

// Restore implements enroll.Backup. Describe has chosen the method.
func (b *InitBackup) Restore(ctx context.Context, into enroll.RestoreTarget) (staged bool, err error) {
	b.into, b.user, b.password, b.member = into.Addr, into.User, into.PasswordFile, true
	if staged, err = b.takesFiles(ctx, into); err != nil {
		return false, err
	}
	if unfinished, _ := scratch.Unfinished(into.Dir); !staged || unfinished == "" && !scratch.IsUnpacking(into.Dir) {
		if err := os.RemoveAll(into.Dir); err != nil {
			return false, err
		}
	}
	r := b.restoreFlags
	if staged {
		r.into, r.dir, r.last = "", into.Dir, into.Last
	}
	_, err = b.restoreBackup(ctx, b.product, r)
	return staged, err
}

// takesFiles reports whether the host's server gets the files of a physical base. It prints why not, or how the settings differ.
func (b *InitBackup) takesFiles(ctx context.Context, into enroll.RestoreTarget) (bool, error) {
	if b.planned.Manifest.Logical() {
		return false, nil
	}
	if loading, err := b.unfinishedRestore(ctx, b.restoreFlags); err != nil || loading != "" {
		return false, err
	}
	schema, err := b.planned.Schema(ctx)
	why := into.WhyNotFilesOf(schema.Settings)
	if err != nil {
		why = err.Error()
	}
	if why != "" {
		b.Say("  note: ", "the rows are loaded, which takes longer, because the physical base cannot be used: "+why)
		return false, nil
	}
	server, err := b.intoConfig(b.restoreFlags)
	if err != nil {
		return false, err
	}
	notes, err := load.CompareSettings(ctx, server, schema)
	b.printNotes(notes)
	return true, err
}

// IdentityFile returns the value of --identity.
func (b *InitBackup) IdentityFile() string { return b.from.identity }

// DumpFlags returns the command-line flags with which a new dump server (the backup host) continues these backups.
func (b *InitBackup) DumpFlags() string {
	if b.store == "" || b.ofPeer {
		return ""
	}
	return " --backup-store '" + strings.ReplaceAll(b.store, "'", `'\''`) + "'"
}
