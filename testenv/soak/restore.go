package soak

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/inherited"
	"github.com/failoverd/failoverd/testenv/ledger"
)

// restoreAtMost limits one restore.
const restoreAtMost = 3 * time.Minute

// wish is what a restore is asked for.
type wish struct {
	era *era
	// named gives the era's timeline by its number.
	named bool
	// moment is zero for the end.
	moment time.Time
}

func (w wish) flags() (flags []string) {
	if w.named {
		flags = append(flags, "--timeline", strconv.Itoa(w.era.timeline))
	}
	if !w.moment.IsZero() {
		flags = append(flags, "--to-time", w.moment.UTC().Format(time.RFC3339Nano))
	}
	return flags
}

func (w wish) String() string { return strings.Join(append([]string{"restore"}, w.flags()...), " ") }

// reach returns the times between which the restore must end.
func (w wish) reach() span {
	if w.moment.IsZero() {
		return span{w.era.promised, time.Now()}
	}
	return span{w.moment, w.moment}
}

// restored is what a server holds after a restore, and the timeline that the restore named.
type restored struct {
	Timeline int `json:"timeline"`
	// Point is the moment of the snapshot that it began with.
	Point time.Time `json:"point"`
	ids   []string
}

// errRefused says that a restore has changed nothing, and said so by its exit code.
var errRefused = errors.New("refused")

const (
	restorer = "restorer"
	admitSQL = "SET SESSION sql_log_bin = OFF; CREATE USER restorer IDENTIFIED BY 'restorer'; " +
		"GRANT ALL ON *.* TO restorer WITH GRANT OPTION; GRANT PROXY ON ''@'' TO restorer WITH GRANT OPTION"
	dismissSQL = "SET SESSION sql_log_bin = OFF; DROP USER restorer"
)

// access is what a restore is given to find and open the backups.
type access struct{ flags, env []string }

// restoreInto restores a backup of the stage into a server, and sees that it has the pages and the inherited site.
func (r *round) restoreInto(ctx context.Context, s *testenv.Server, w wish) (restored, error) {
	got, err := r.restore(ctx, s, w, access{flags: []string{"--config", r.stage.Dump.Config}})
	if err != nil {
		return got, err
	}
	return got, errors.Join(checkPages(ctx, s), r.stage.site.Data().Check(inherited.At(ctx, s.DB())))
}

// restore empties a server and restores a backup into it.
func (r *round) restore(ctx context.Context, s *testenv.Server, w wish, by access) (got restored, err error) {
	ctx, cancel := context.WithTimeout(ctx, restoreAtMost)
	defer cancel()
	if err := s.Renew(ctx); err != nil {
		return got, err
	}
	if err := despiteReadOnly(ctx, s, admitSQL); err != nil {
		return got, err
	}
	cmd := exec.CommandContext(ctx, r.binary, slices.Concat([]string{"backup", "restore", product, "--into", s.Addr(), "--user", restorer,
		"--output", "json"}, by.flags, w.flags())...)
	var said bytes.Buffer
	cmd.Env, cmd.Stderr = slices.Concat(os.Environ(), by.env, []string{"FAILOVERD_RESTORE_PASSWORD=" + restorer}), &said
	out, err := cmd.Output()
	r.notef("%s into %s: %v\n%s%s", w, s.Name, err, &said, oneLine(string(out)))
	if changedNothing(err) {
		err = errRefused
	}
	if err != nil {
		return got, fmt.Errorf("%w: %s", err, oneLine(said.String()))
	}
	if r.hosts != nil {
		if err := readmitRoot(ctx, s); err != nil {
			return got, err
		}
	}
	if err := errors.Join(json.Unmarshal(out, &got), despiteReadOnly(ctx, s, dismissSQL)); err != nil {
		return got, err
	}
	got.ids, err = ledger.IDs(ctx, s.DB())
	return got, err
}

// readmitRoot takes away the password that a restore has brought from a host.
func readmitRoot(ctx context.Context, s *testenv.Server) error {
	db, err := testenv.Open(nil, s.Addr(), testenv.Account{User: restorer, Password: restorer}, "")
	if err != nil {
		return err
	}
	defer db.Close()
	return session(ctx, db, "SET GLOBAL super_read_only = OFF; SET SESSION sql_log_bin = OFF; "+
		"ALTER USER root@localhost IDENTIFIED WITH caching_sha2_password BY ''")
}
