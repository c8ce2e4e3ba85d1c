// Package local prepares the MySQL server of this machine for a chain. The package must not know the watchers.
//
// It logs in as root by the program mysql, exactly as the drop-ins of mysqld's unit do. So it works with every login that the
// client knows, and its success proves that the drop-ins can log in too.
package local

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/mysql/conn"
)

// Server is the MySQL server of this machine. The zero value uses root's login.
type Server struct {
	// Client is the command line of the MySQL client: the program and its first arguments. The default is that of RunAsRoot.
	Client []string
	// socket, if not empty, takes the place of the one in root's option files.
	socket string
}

// clientTimeout limits one run of the mysql client.
const clientTimeout = time.Minute

// run executes statements in one session, and returns the rows of their results. An error never has one of the secrets.
func (s Server) run(ctx context.Context, statements []string, secrets ...string) ([][]string, error) {
	ctx, cancel := context.WithTimeout(ctx, clientTimeout)
	defer cancel()
	var out, complaint bytes.Buffer
	// Statements go by standard input, because every user can read a command line.
	in := strings.NewReader(sessionSQL() + ";\n" + strings.Join(statements, ";\n") + ";\n")
	if err := s.runClient(ctx, in, &out, &complaint); err != nil {
		if ctx.Err() != nil {
			return nil, fmt.Errorf("mysql: %w", ctx.Err())
		}
		if exit, ran := errors.AsType[*exec.ExitError](err); ran && complaint.Len() == 0 && exit.ExitCode() == 1 {
			// it says on standard output that a password has expired
			complaint = out
		}
		return nil, fmt.Errorf("mysql: %s", cmp.Or(errorLine(complaint.String(), secrets), err.Error()))
	}
	var rows [][]string
	for line := range strings.Lines(out.String()) {
		rows = append(rows, strings.Split(strings.TrimSuffix(line, "\n"), "\t"))
	}
	return rows, nil
}

// sessionSQL returns the statement that makes a session independent of the server's defaults, such as sql_safe_updates.
func sessionSQL() string {
	text := "SET SESSION lock_wait_timeout = 10"
	for name, value := range conn.SessionSettings() {
		text += ", " + name + " = " + value
	}
	return text
}

// runClient runs the MySQL client in batch mode.
func (s Server) runClient(ctx context.Context, in io.Reader, out, complaint io.Writer, more ...string) error {
	args := []string{"--connect-timeout=3", "--batch", "--skip-column-names", "--skip-force", "--default-character-set=utf8mb4"}
	if args = append(args, more...); s.socket != "" {
		args = append(args, "--socket="+s.socket)
	}
	if len(s.Client) == 0 {
		return RunAsRoot(ctx, args, in, out, complaint)
	}
	cmd := asRoot(ctx, s.Client[0], slices.Concat(s.Client[1:], args)...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = in, out, complaint
	return cmd.Run()
}

// errorLine returns the last line of the mysql client's error output, with the secrets masked. The lines before it repeat the statement.
func errorLine(complaint string, secrets []string) string {
	lines := strings.Split(strings.TrimSpace(complaint), "\n")
	line := lines[len(lines)-1]
	for _, secret := range secrets {
		if secret != "" {
			line = strings.ReplaceAll(line, secret, "…")
		}
	}
	return line
}

// Query executes statements in one session, and returns the rows of their results.
func (s Server) Query(ctx context.Context, statements ...string) ([][]string, error) {
	return s.run(ctx, statements)
}

// exec runs statements and discards their results.
func (s Server) exec(ctx context.Context, statements ...string) error {
	_, err := s.run(ctx, statements)
	return err
}
