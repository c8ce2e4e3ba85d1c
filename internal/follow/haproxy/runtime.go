package haproxy

import (
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/failoverd/failoverd/internal/host/retry"
)

// Bits of srv_admin_state in "show servers state": why a server gets no new sessions (HAProxy's management guide, 9.3).
const (
	anyMaint = 0x01 | 0x02 | 0x20
	anyDrain = 0x08 | 0x10
)

const (
	// responseTimeout limits each call to HAProxy, in addition to the context.
	responseTimeout = 5 * time.Second
	// maxResponseBytes limits how much of a response is read.
	maxResponseBytes = 16 << 20
	// maxLineBytes limits a line of commands. It must fit into HAProxy's buffer, which has 16 kB by default.
	maxLineBytes = 4000
	// maxBackendsByName is the most backends that are queried by name. For more, one listing of all is cheaper.
	maxBackendsByName = 32
	// maxReadAttempts limits how often a read is repeated because of concurrent changes.
	maxReadAttempts = 10
)

// run sends commands to HAProxy's runtime API in order, and returns the joined responses.
func (c *Config) run(ctx context.Context, commands []string) (answers string, err error) {
	for len(commands) > 0 {
		n, size := 1, len(commands[0])
		for ; n < len(commands) && size+1+len(commands[n]) <= maxLineBytes; n++ {
			size += 1 + len(commands[n])
		}
		answer, err := c.send(ctx, strings.Join(commands[:n], ";"))
		if err != nil {
			return answers, fmt.Errorf("HAProxy does not answer at its stats socket: %w", err)
		}
		answers, commands = answers+answer, commands[n:]
	}
	return strings.TrimSpace(answers), nil
}

// send sends one line of commands on a new connection. Canceling ctx does not end the wait for the response: sent commands must have taken
// effect before a later sync reads the state.
func (c *Config) send(ctx context.Context, line string) (answer string, err error) {
	network := "tcp"
	if _, _, err := net.SplitHostPort(c.Socket); err != nil {
		network = "unix"
	}
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	conn, err := (&net.Dialer{}).DialContext(ctx, network, c.Socket)
	for began := time.Now(); errors.Is(err, syscall.EAGAIN) && retry.Sleep(ctx, pollInterval(began)); { // others fill the socket's backlog
		conn, err = (&net.Dialer{}).DialContext(ctx, network, c.Socket)
	}
	if err != nil {
		return "", err
	}
	defer conn.Close()
	end, _ := ctx.Deadline()
	if err := conn.SetDeadline(end); err != nil {
		return "", err
	}
	if _, err := io.WriteString(conn, line+"\n"); err != nil {
		return "", err
	}
	text, err := io.ReadAll(io.LimitReader(conn, maxResponseBytes)) // HAProxy closes the connection behind its answer
	return string(text), err
}

// errConcurrentChange means that a server changed between "show servers state" and "show stat", so the two tables are inconsistent.
var errConcurrentChange = errors.New("another follower or a person changes its servers at the same time")

// read returns the current state of the backends, by name. A backend that HAProxy lacks has no slots.
func (c *Config) read(ctx context.Context, backends ...string) (states map[string]backendState, err error) {
	for range maxReadAttempts {
		if states, err = c.readOnce(ctx, backends); !errors.Is(err, errConcurrentChange) {
			break
		}
	}
	return states, err
}

// readOnce makes one attempt to read the servers of the named backends from HAProxy. The result is keyed by backend name.
func (c *Config) readOnce(ctx context.Context, backends []string) (map[string]backendState, error) {
	few := len(backends) <= maxBackendsByName
	questions := []string{"show servers state"}
	if few {
		questions = nil
		for _, name := range backends {
			questions = append(questions, "show servers state "+name)
		}
	}
	answer, err := c.run(ctx, questions)
	if err != nil {
		return nil, err
	}
	servers := slices.DeleteFunc(parseServers(answer), func(r row) bool { return !slices.Contains(backends, r.text("be_name")) })
	if len(servers) == 0 {
		return nil, nil
	}
	const onlyServers = " 4 -1" // the type, and all of their IDs
	questions = []string{"show stat -1" + onlyServers}
	if few {
		questions = nil
		for _, r := range servers { // by ID: a name may be that of a frontend too
			questions = append(questions, "show stat "+r.text("be_id")+onlyServers)
		}
		questions = slices.Compact(questions)
	}
	if answer, err = c.run(ctx, questions); err != nil {
		return nil, err
	}
	statistics, err := parseStatistics(answer)
	if err != nil {
		return nil, err
	}
	return mergeTables(servers, statistics)
}

// row is a row of an HAProxy status table. Columns are looked up by name, because they differ between versions.
type row struct{ columns, fields []string }

// text returns the row's value in the named column, or "" if there is none.
func (r row) text(column string) string {
	if i := slices.Index(r.columns, column); i >= 0 && i < len(r.fields) {
		return r.fields[i]
	}
	return ""
}

// parseServers parses the output of "show servers state".
func parseServers(answers string) (rows []row) {
	var columns []string
	for line := range strings.Lines(answers) {
		fields := strings.Fields(line)
		if len(fields) > 0 && fields[0] == "#" {
			columns = fields[1:]
		} else if len(columns) > 0 && len(fields) >= len(columns) { // not the format's number, a message or an empty line
			rows = append(rows, row{columns, fields})
		}
	}
	return rows
}

// parseStatistics parses the output of "show stat". The keys are "backend/server".
func parseStatistics(answers string) (map[string]row, error) {
	reader := csv.NewReader(strings.NewReader(strings.TrimPrefix(answers, "# ")))
	reader.FieldsPerRecord = -1
	lines, err := reader.ReadAll()
	if err != nil || len(lines) == 0 {
		return nil, fmt.Errorf("the statistics cannot be read: %w", errors.Join(err, io.ErrUnexpectedEOF))
	}
	rows := map[string]row{}
	for _, line := range lines[1:] {
		r := row{lines[0], line}
		rows[r.text("pxname")+"/"+r.text("svname")] = r
	}
	return rows, nil
}

// mergeTables builds each backend's state from the output of "show servers state" and "show stat".
func mergeTables(servers []row, statistics map[string]row) (map[string]backendState, error) {
	states := map[string]backendState{}
	for _, r := range servers {
		backend, name := r.text("be_name"), r.text("srv_name")
		counts := statistics[backend+"/"+name]
		var wrong error
		number := func(r row, column string) int {
			n, err := strconv.Atoi(r.text(column))
			if err != nil {
				wrong = fmt.Errorf("the %s of server %s/%s cannot be read: %w", column, backend, name, err)
			}
			return n
		}
		address, _ := netip.ParseAddr(r.text("srv_addr")) // "-" while it has none
		admin := number(r, "srv_admin_state")
		s := slot{name: name, address: netip.AddrPortFrom(address.Unmap(), uint16(number(r, "srv_port"))), maint: admin&anyMaint != 0,
			drain: admin&anyDrain != 0, weight: number(r, "srv_uweight"), sessions: number(counts, "scur"),
			unchanged: time.Duration(number(r, "srv_time_since_last_change")) * time.Second}
		if wrong != nil {
			return nil, wrong
		}
		if counted, err := netip.ParseAddrPort(counts.text("addr")); err == nil && s.address.IsValid() &&
			netip.AddrPortFrom(counted.Addr().Unmap(), counted.Port()) != s.address {
			return nil, fmt.Errorf("backend %s: %w", backend, errConcurrentChange)
		}
		now := states[backend]
		if name == holdServerName && counts.text("bck") == "1" {
			limit, _ := strconv.ParseUint(counts.text("slim"), 10, 64) // empty without one
			now.hold, now.epoch = &s, max(limit, epochBase)-epochBase
		} else {
			now.slots = append(now.slots, s)
		}
		states[backend] = now
	}
	return states, nil
}
