package foreign

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/conn"
)

// Part is the arguments of mysqldump for one part of a copy.
type Part []string

// The parts. A replica shows every event as disabled, so Events are for the master.
var (
	// StillData takes no lock, and is for a server that stands still.
	StillData = Part{"--skip-lock-tables", "--set-gtid-purged=ON", "--routines"}
	// LiveData takes the global read lock for a moment. Before 8.0.32 only --flush-logs makes mysqldump do so.
	LiveData = Part{"--single-transaction", "--flush-logs", "--set-gtid-purged=ON", "--routines"}
	Events   = Part{"--skip-lock-tables", "--set-gtid-purged=OFF", "--no-data", "--no-create-info", "--skip-triggers", "--events"}
)

// Dump writes a part of these databases as SQL. ca is the file that verifies the server, or "".
func Dump(ctx context.Context, admin conn.Login, ca string, part Part, databases []string, out io.Writer) error {
	read, write, err := os.Pipe() // every user can read a command line
	if err != nil {
		return err
	}
	defer read.Close()
	escape := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`).Replace
	_, err = fmt.Fprintf(write, "[client]\npassword=\"%s\"\n", escape(admin.Account.Password))
	if err := errors.Join(err, write.Close()); err != nil {
		return err
	}
	host, port, _ := net.SplitHostPort(admin.Addr)
	secure := []string{"--ssl-mode=REQUIRED"}
	if ca != "" {
		secure = []string{"--ssl-mode=VERIFY_CA", "--ssl-ca=" + ca}
	}
	cmd := exec.CommandContext(ctx, "mysqldump", slices.Concat([]string{"--defaults-file=/dev/fd/3", "--protocol=TCP", "--host=" + host,
		"--port=" + port, "--user=" + admin.Account.User, "--hex-blob", "--no-tablespaces", "--column-statistics=0", "--max-allowed-packet=1G",
		"--default-character-set=utf8mb4"}, secure, part, []string{"--databases", "--"}, databases)...)
	var complaint strings.Builder
	cmd.Env = append(os.Environ(), "MYSQL_TEST_LOGIN_FILE="+os.DevNull) // root's .mylogin.cnf would replace the password
	cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = out, &complaint, []*os.File{read}
	if err := cmd.Run(); err != nil {
		lines := strings.Split(strings.TrimSpace(complaint.String()), "\n")
		return fmt.Errorf("dump %s: %w: %s", admin.Addr, err, lines[len(lines)-1])
	}
	return nil
}
