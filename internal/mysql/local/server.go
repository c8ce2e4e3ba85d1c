// Package local prepares the MySQL server of this machine for a chain.
//
// It logs in as root by the program mysql, exactly as the drop-ins of mysqld's unit do. So it works with every login that the
// client knows, and its success proves that the drop-ins can log in too.
package local

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"strings"
	"time"
)

// Server is the MySQL server of this machine. The zero value uses the client's defaults.
type Server struct {
	// Client is the command line of the MySQL client: the program and its first arguments. The default is mysql.
	Client []string
}

// clientTimeout limits one run of the mysql client.
const clientTimeout = time.Minute

// run executes statements in one session, and returns the rows of their results. An error never has one of the secrets.
func (s Server) run(ctx context.Context, statements []string, secrets ...string) ([][]string, error) {
	ctx, cancel := context.WithTimeout(ctx, clientTimeout)
	defer cancel()
	client := s.Client
	if len(client) == 0 {
		client = []string{"mysql"}
	}
	cmd := exec.CommandContext(ctx, client[0], client[1:]...)
	cmd.Args = append(cmd.Args, "--connect-timeout=3", "--batch", "--skip-column-names", "--skip-force", "--default-character-set=utf8mb4")
	if self, err := user.Current(); err == nil { // sudo may keep another user's HOME
		cmd.Env = append(os.Environ(), "HOME="+self.HomeDir)
	}
	var out, complaint bytes.Buffer
	// Statements go by standard input, because every user can read a command line.
	cmd.Stdin = strings.NewReader("SET SESSION autocommit = ON, lock_wait_timeout = 10, sql_mode = '';\n" + strings.Join(statements,
		";\n") + ";\n")
	cmd.Stdout, cmd.Stderr = &out, &complaint
	if err := cmd.Run(); err != nil {
		if ctx.Err() != nil {
			return nil, fmt.Errorf("mysql: %w", ctx.Err())
		}
		if complaint.Len() == 0 && cmd.ProcessState.ExitCode() == 1 { // it says on standard output that a password has expired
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

// exec runs statements and discards their results.
func (s Server) exec(ctx context.Context, statements ...string) error {
	_, err := s.run(ctx, statements)
	return err
}
