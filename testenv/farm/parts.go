package farm

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime/debug"
	"strings"
	"sync"
	"time"
)

// partSize is how many chains one process has: their sessions are more files than a process may open.
const partSize = 250

// Farm is many chains, in processes of their own.
type Farm struct {
	// Chains are what they are like. They run elsewhere.
	Chains []*Chain
	parts  []*part
}

// part is a process with some of the chains. It answers each line with one.
type part struct {
	command *exec.Cmd
	in      io.Writer
	out     *bufio.Scanner
	mu      sync.Mutex
}

// Start starts a farm. The arguments have this very program call Serve.
func Start(ctx context.Context, chains int, arguments func(first, n int) []string) (f *Farm, err error) {
	f = &Farm{}
	defer func() {
		if err != nil {
			f.Close()
		}
	}()
	program, err := os.Executable()
	if err != nil {
		return f, err
	}
	for first := 0; first < chains; first += partSize {
		command := exec.CommandContext(ctx, program, arguments(first, min(partSize, chains-first))...)
		command.Stderr = os.Stderr
		in, err := command.StdinPipe()
		if err != nil {
			return f, err
		}
		out, err := command.StdoutPipe()
		if err != nil {
			return f, err
		}
		if err := command.Start(); err != nil {
			return f, err
		}
		f.parts = append(f.parts, &part{command: command, in: in, out: bufio.NewScanner(out)})
	}
	for n := range chains {
		f.Chains = append(f.Chains, layout(n, 0))
	}
	_, err = f.Looks() // they answer when all their servers listen
	return f, err
}

// Close ends all servers.
func (f *Farm) Close() {
	for _, p := range f.parts {
		_ = p.command.Process.Kill()
		_ = p.command.Wait() // it was killed
	}
}

func (p *part) ask(format string, args ...any) (string, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, err := fmt.Fprintf(p.in, format+"\n", args...); err != nil {
		return "", err
	}
	if !p.out.Scan() {
		return "", errors.Join(errors.New("a process of the farm has ended"), p.out.Err())
	}
	if why, failed := strings.CutPrefix(p.out.Text(), "error "); failed {
		return "", errors.New(why)
	}
	return p.out.Text(), nil
}

// Looks is how often watchers have looked at all servers.
func (f *Farm) Looks() (all int64, err error) {
	for _, p := range f.parts {
		said, err := p.ask("looks")
		if err != nil {
			return 0, err
		}
		var n int64
		if _, err := fmt.Sscan(said, &n); err != nil {
			return 0, err
		}
		all += n
	}
	return all, nil
}

// Kill ends the master of a chain, and Revive starts it again.
func (f *Farm) Kill(chain int) error {
	_, err := f.parts[chain/partSize].ask("kill %d", chain%partSize)
	return err
}

// Revive starts the server that Kill ended.
func (f *Farm) Revive(chain int) error {
	_, err := f.parts[chain/partSize].ask("revive %d", chain%partSize)
	return err
}

// Opened is how long after its master was killed a chain had another, false while it has none.
func (f *Farm) Opened(chain int) (after Failover, ok bool, err error) {
	said, err := f.parts[chain/partSize].ask("opened %d", chain%partSize)
	if err != nil || said == "no" {
		return after, false, err
	}
	_, err = fmt.Sscan(said, &after.Detected, &after.Opened)
	return after, err == nil, err
}

// Serve runs chains and does what each line asks for, until there are no more lines.
func Serve(first, n int, rate float64, in io.Reader, out io.Writer) error {
	debug.SetGCPercent(200) // the watchers are measured, and share the processors with this
	var chains []*Chain
	for i := range n {
		c, err := NewChain(first+i, rate)
		if err != nil {
			fmt.Fprintln(out, "error", err)
			return err
		}
		defer c.Close()
		chains = append(chains, c)
	}
	type death struct {
		of *Server
		at time.Time
	}
	died := map[int]death{}
	for lines := bufio.NewScanner(in); lines.Scan(); {
		order, number := "", 0
		_, _ = fmt.Sscan(lines.Text(), &order, &number) // "looks" has none
		said := "ok"
		switch order {
		case "looks":
			said = fmt.Sprint(Looks.Load())
		case "kill":
			master := chains[number].Master()
			if master == nil {
				said = "error " + chains[number].Product + " has no master"
				break
			}
			died[number] = death{master, time.Now()}
			master.Kill()
		case "revive":
			if err := died[number].of.Start(); err != nil {
				said = "error " + err.Error()
			}
		case "opened":
			said = "no"
			if after, ok := chains[number].FailoverSince(died[number].at, died[number].of); ok {
				said = fmt.Sprintf("%d %d", after.Detected, after.Opened)
			}
		}
		if _, err := fmt.Fprintln(out, said); err != nil {
			return err
		}
	}
	return nil
}
