package local

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/user"
	"regexp"
	"slices"
	"strings"
	"time"
)

// loginOption matches the options of the mysql client that say where and how it logs in (MySQL manual, "Command Options for Connecting
// to the Server"). Any other option may change what a statement does, or how its result is printed.
var loginOption = regexp.MustCompile(`^(loose-)?(user|password[123]?|host|port|socket|protocol|default-auth|plugin-dir|` +
	`enable-cleartext-plugin|get-server-public-key|server-public-key-path|(ssl|tls)-[a-z-]+)$`)

// RunAsRoot runs the program mysql with args. It takes the login from root's option files, and nothing else. The server's defaults
// for sessions do not apply either.
func RunAsRoot(ctx context.Context, args []string, in io.Reader, out, complaint io.Writer) error {
	login, err := rootLogin(ctx)
	if err != nil {
		return err
	}
	read, write, err := os.Pipe() // every user can read a command line
	if err != nil {
		return err
	}
	defer read.Close()
	_, err = write.WriteString(login) // far less than a pipe holds
	if err := errors.Join(err, write.Close()); err != nil {
		return err
	}
	cmd := asRoot(ctx, "mysql", slices.Concat([]string{"--defaults-file=/dev/fd/3", "--init-command=" + sessionSQL()}, args)...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = in, out, complaint, []*os.File{read}
	return cmd.Run()
}

// asRoot returns a command that finds root's option files. systemd sets no HOME, and sudo may keep another user's.
func asRoot(ctx context.Context, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.WaitDelay = time.Second
	if self, err := user.Current(); err == nil {
		cmd.Env = append(os.Environ(), "HOME="+self.HomeDir)
	}
	return cmd
}

// rootLogin returns an option file with the login that mysql finds in the global option files, ~/.my.cnf and ~/.mylogin.cnf.
func rootLogin(ctx context.Context) (string, error) {
	var complaint bytes.Buffer
	cmd := asRoot(ctx, "my_print_defaults", "--show", "client", "mysql")
	cmd.Stderr = &complaint
	options, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("my_print_defaults: %s", cmp.Or(strings.Join(strings.Fields(complaint.String()), " "), err.Error()))
	}
	return loginFile(string(options)), nil
}

// loginFile returns an option file with the login options among those that "my_print_defaults --show" has printed.
func loginFile(options string) string {
	quote := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", `\r`)
	text := "[client]\n"
	for option := range strings.SplitSeq("\n"+strings.TrimSuffix(options, "\n"), "\n--") { // a value may have several lines
		name, value, hasValue := strings.Cut(option, "=")
		switch name = strings.ReplaceAll(name, "_", "-"); {
		case !loginOption.MatchString(name):
		case hasValue:
			text += name + `="` + quote.Replace(value) + "\"\n"
		case !strings.Contains(name, "password"): // without a value it makes mysql ask
			text += name + "\n"
		}
	}
	return text
}

// deniedError matches the errors of a login with a wrong password, of an expired password, and of a locked account.
var deniedError = regexp.MustCompile(`ERROR (1045|1698|1820|1862|3118|3955) |--connect-expired-password`)

// RootLogins tries root's login. It never repeats one that was denied, because FAILED_LOGIN_ATTEMPTS would lock root out. The zero value
// is ready.
type RootLogins struct{ denied rootAttempt }

// rootAttempt is a login, and the process of the server at which it is tried.
type rootAttempt struct {
	login string
	pid   int
}

// Denied reports whether the server with this process and socket denies root's login. A login that fails for another reason, as at a
// server that is starting, is not denied.
func (r *RootLogins) Denied(ctx context.Context, pid int, socket string) bool {
	login, err := rootLogin(ctx)
	attempt := rootAttempt{login, pid}
	if err == nil && attempt != r.denied {
		if _, err := (Server{socket: socket}).run(ctx, []string{"DO 0"}); err != nil && deniedError.MatchString(err.Error()) {
			r.denied = attempt
		}
	}
	return err == nil && attempt == r.denied
}
