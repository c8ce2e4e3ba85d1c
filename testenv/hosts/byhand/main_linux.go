// Command byhand runs the test hosts for a person. Without arguments it prints how. It must not set hosts up in a way of its own: package
// hosts does that.
package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/rpc"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/failoverd/failoverd/testenv/hosts"
)

const usage = `usage, as root and inside the repository:
  byhand up [COMMAND...]   boot db1 to db4 with this tree's package, until COMMAND ends, or until "down" or Ctrl-C
  byhand prepare           only build what "up" needs
  byhand on N SCRIPT       run a script on dbN; it has DB1 to DB4 (addresses), STORE (a URL), and the store's keys as KEYS
  byhand by-files          set up the product shop by files; "on" then has the variables of an operator
  byhand install           build this tree's package again, and install it everywhere
  byhand power-off|boot|reboot|unplug|plug N
  byhand cut N M           drop the packets between two hosts, until "heal"
  byhand heal
  byhand open N PORT...    open only these ports in the firewall of dbN
  byhand journals DIR      save the hosts' logs
  byhand down
"up" gives COMMAND the variables of "on", and SHARE: the directory that the hosts have as /mnt.
FAILOVERD_PLATFORM chooses ubuntu, oracle-deb, oracle-rpm, redhat, percona or debian-sid`

// socket is where "up" takes the other commands. Only root can reach it.
const socket = "/run/failoverd-hosts.socket"

func main() {
	err := run(os.Args[1:])
	if exit := new(exec.ExitError); errors.As(err, &exit) && exit.ExitCode() > 0 {
		defer os.Exit(exit.ExitCode())
	} else if err != nil {
		defer os.Exit(1)
	}
	if err != nil {
		progress(err.Error())
	}
}

func progress(text string) { fmt.Fprintln(os.Stderr, text) }

func run(args []string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if len(args) == 0 {
		return errors.New(usage)
	}
	platform, err := hosts.PlatformNamed("")
	if err != nil {
		return err
	}
	switch args[0] {
	case "prepare":
		return hosts.Prepare(ctx, platform, progress)
	case "up":
		return up(ctx, platform, args[1:])
	case "journals":
		if dir, err := filepath.Abs(args[len(args)-1]); err == nil && len(args) == 2 {
			args[1] = dir
		}
	case "install":
		deb, err := hosts.Package(ctx, progress)
		if err != nil {
			return err
		}
		args = []string{"install", deb}
	}
	client, err := rpc.Dial("unix", socket)
	if err != nil {
		return fmt.Errorf(`no hosts run; "byhand up" starts them: %w`, err)
	}
	defer client.Close()
	var line []string
	if err := client.Call("Console.Do", args, &line); err != nil || len(line) == 0 {
		return err
	}
	return syscall.Exec("/bin/"+line[0], line, os.Environ())
}

func up(ctx context.Context, platform hosts.Platform, command []string) (err error) {
	if other, err := net.Dial("unix", socket); err == nil {
		other.Close()
		return errors.New(`hosts run already; "byhand down" ends them`)
	}
	deb, err := hosts.Package(ctx, progress)
	if err != nil {
		return err
	}
	site, err := hosts.Up(ctx, platform, deb, progress)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, site.Close()) }()
	ctx, down := context.WithCancel(ctx)
	defer down()
	console := &Console{site: site, down: down}
	server := rpc.NewServer()
	if err := server.Register(console); err != nil {
		return err
	}
	_ = os.Remove(socket) // of one that was killed
	listener, err := net.Listen("unix", socket)
	if err != nil {
		return err
	}
	defer listener.Close()
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go server.ServeConn(conn)
		}
	}()
	progress("the hosts are up; their /mnt is " + site.Share)
	if len(command) == 0 {
		<-ctx.Done()
		return nil
	}
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.Env = append(append(os.Environ(), site.Variables()...), "SHARE="+site.Share)
	return cmd.Run()
}

// Console does what the other commands ask of "up".
type Console struct {
	site *hosts.Site
	down func()
}

// Do runs a command. For "on" it sets line to the command line that the caller is to run.
func (c *Console) Do(args []string, line *[]string) (err error) {
	ctx := context.Background()
	subnet := c.site.Subnet
	switch verb := args[0]; {
	case verb == "down" && len(args) == 1:
		c.down()
		return nil
	case verb == "heal" && len(args) == 1:
		return subnet.Heal()
	case verb == "by-files" && len(args) == 1:
		return c.site.SetUpByFiles(ctx)
	case len(args) < 2:
		return errors.New(usage)
	case verb == "install":
		_, err := c.site.Install(ctx, args[1], c.site.Hosts...)
		return err
	case verb == "journals":
		return c.site.SaveJournals(ctx, args[1])
	}
	h := c.site.Host("db" + args[1])
	switch verb := args[0]; {
	case h == nil:
		return errors.New(usage)
	case verb == "on" && len(args) > 2:
		*line, err = h.Shell(c.site.Assignments() + "set +e; " + strings.Join(args[2:], " "))
		return err
	case verb == "cut" && len(args) == 3 && c.site.Host("db"+args[2]) != nil:
		return subnet.Cut(h.Name, "db"+args[2])
	case verb == "open" && len(args) > 2:
		return h.OpenOnly(ctx, args[2:]...)
	case verb == "power-off":
		return h.PowerOff(ctx)
	case verb == "boot":
		return h.Boot(ctx)
	case verb == "reboot":
		return h.Reboot(ctx)
	case verb == "unplug":
		return subnet.Unplug(ctx, h.Name)
	case verb == "plug":
		return subnet.Plug(ctx, h.Name)
	}
	return errors.New(usage)
}
