package enroll

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// socket is one line of the output of "ss". local and peer are HOST:PORT, or the inode for a Unix socket.
type socket struct {
	state, path, local, peer string
	// program and pid identify the local process that owns the socket. They are empty if there is none.
	program, pid string
}

// socketOwner captures the program's name and the PID in a line that ss prints.
var socketOwner = regexp.MustCompile(`users:\(\("(.*?)",pid=(\d+)`)

// parseSockets returns the TCP and Unix stream sockets in listing, the output of ss.
func parseSockets(listing string) (all []socket) {
	for line := range strings.Lines(listing) {
		var s socket
		switch f := strings.Fields(line); {
		case len(f) >= 6 && f[0] == "tcp":
			s = socket{state: f[1], local: f[4], peer: f[5]}
		case len(f) >= 8 && f[0] == "u_str":
			s = socket{state: f[1], path: f[4], local: f[5], peer: f[7]}
		default:
			continue
		}
		if owner := socketOwner.FindStringSubmatch(line); owner != nil {
			s.program, s.pid = owner[1], owner[2]
		}
		all = append(all, s)
	}
	return all
}

// listensOn reports whether this listening socket covers the TCP address end (HOST:PORT).
func (s socket) listensOn(end string) bool {
	host, port := splitHostPort(s.local)
	_, other := splitHostPort(end)
	return end == s.local || port == other && slices.Contains([]string{"*", "0.0.0.0", "[::]"}, host)
}

// splitHostPort splits one end of a connection, as ss prints it, at the last colon.
func splitHostPort(end string) (host, port string) {
	at := strings.LastIndex(end, ":")
	return end[:max(at, 0)], end[at+1:]
}

// proxyClients parses the output of "ss", and describes the clients connected to the process pid. lately lists the process's ports on which
// a connection closed within the last minute, as PHP's connections do after each request.
func proxyClients(listing, pid string) (connected, lately []string) {
	all, count := parseSockets(listing), map[string]int{}
	programAt := map[string]string{}
	for _, s := range all {
		programAt[s.local] = cmp.Or(s.program, programAt[s.local])
	}
	for _, port := range all {
		if port.state != "LISTEN" || port.pid != pid {
			continue
		}
		name := cmp.Or(port.path, port.local)
		for _, s := range all {
			switch {
			case s.state == "ESTAB" && s.pid == pid && s.path == port.path && (s.path != "" || port.listensOn(s.local)):
				host, _ := splitHostPort(s.peer)
				count[cmp.Or(programAt[s.peer], host, "a program")+" at "+name]++
			case s.state == "TIME-WAIT" && port.path == "" && (port.listensOn(s.local) || s.peer == port.local):
				lately = append(lately, name)
			}
		}
	}
	for _, who := range slices.Sorted(maps.Keys(count)) {
		connected = append(connected, fmt.Sprintf("%s (%d)", who, count[who]))
	}
	return connected, slices.Compact(lately)
}

// localProxyClients runs "ss", and returns the current and the recent clients of this host's proxy.
func localProxyClients(ctx context.Context) (connected, lately []string, err error) {
	pid := followUnit.property(ctx, "MainPID")
	if pid == "" || pid == "0" {
		return nil, nil, nil
	}
	listing, err := runCommand(ctx, "ss", "--no-header", "--all", "--numeric", "--processes", "--tcp", "--unix")
	if err != nil {
		return nil, nil, fmt.Errorf("the proxy's clients are unknown: %w", err)
	}
	connected, lately = proxyClients(listing, pid)
	return connected, lately, nil
}

// warnOfClients adds a warning to the plan if applications use the proxy.
func warnOfClients(ctx context.Context, p *Plan) {
	switch connected, lately, err := localProxyClients(ctx); {
	case err != nil:
		p.warn("The proxy stops, and %v.", err)
	case len(connected) > 0:
		p.warn("These applications still use the proxy, which stops: %s.", strings.Join(connected, ", "))
	case len(lately) > 0:
		p.warn("The proxy stops. Nobody is connected now, but somebody was within the last minute, at %s.", strings.Join(lately, ", "))
	}
}

// checkNoClients refuses to stop a proxy that is in use.
func (l *leavingHost) checkNoClients(ctx context.Context) error {
	const help = "give the applications the master's address, which \"failoverd status\" has. --cut-clients stops the proxy all the same"
	switch connected, _, err := localProxyClients(ctx); {
	case l.CutClients:
	case err != nil:
		return refusef("%v", err).WithHelp("install iproute2 for \"ss\", or " + help)
	case len(connected) > 0:
		return refusef("applications still use the proxy: %s", strings.Join(connected, ", ")).WithHelp(help)
	}
	return nil
}
