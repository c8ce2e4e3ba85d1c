package proxy

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"github.com/failoverd/failoverd/internal/host/socket"
)

// Handover is the open ports, waiting clients and sessions that the proxies pass to the next process in a restart.
type Handover struct {
	// Format changes whenever the meaning of a field does. A process closes the connections of a Handover in another format.
	Format int
	Ports  map[string]portState // by address
	files  []*os.File
}

// handoverFormat is the version of the state that a proxy passes to its next process. Other versions are refused.
const handoverFormat = 1

// fileIndex is an index into Handover.files.
type fileIndex int

// portState is one listening port and its connections in a Handover.
type portState struct {
	Socket   fileIndex
	Epoch    uint64 // Epoch and Writer identify the route under which the sessions were opened
	Writer   string
	Waiting  []fileIndex // clients that have no server connection yet
	Sessions []sessionState
}

// sessionState is one proxied connection in a Handover.
type sessionState struct {
	Client, Server fileIndex
	Addr           string // the MySQL server's host:port
	Began          time.Time
	Protection     passwordProtection
	Dialog         protocolTracker // the state of the MySQL protocol
	Traffic        traffic
	Unsent         unsentBytes
}

// NewHandover returns an empty Handover in the current format.
func NewHandover() *Handover { return &Handover{Format: handoverFormat, Ports: map[string]portState{}} }

// Encode returns the handover as JSON state and open files, for DecodeHandover in the next process.
func (h *Handover) Encode() (state []byte, files []*os.File, err error) {
	state, err = json.Marshal(h)
	return state, h.files, err
}

// DecodeHandover parses the result of Encode and takes ownership of the files. After an error, or with an empty state, the result has no
// ports.
func DecodeHandover(state []byte, files []*os.File) (*Handover, error) {
	h := NewHandover()
	h.files = files
	if len(state) == 0 {
		return h, nil
	}
	err := json.Unmarshal(state, h)
	if h.Format != handoverFormat {
		err = fmt.Errorf("they are in format %d, and this release reads format %d", h.Format, handoverFormat)
	}
	if err != nil {
		h.Ports = nil
	}
	return h, err
}

// Close closes the files. Sockets that a proxy or another process has taken over stay open.
func (h *Handover) Close() {
	for _, f := range h.files {
		_ = f.Close()
	}
}

// addConn duplicates the connection's socket into h and closes c. If duplicating fails, the next process finds no file at the returned
// index.
func (h *Handover) addConn(c net.Conn) fileIndex {
	defer c.Close()
	f, err := c.(interface{ File() (*os.File, error) }).File()
	if err != nil {
		return -1
	}
	return h.addFile(f)
}

// addFile adds f to the open files that go to the next process, and returns its index.
func (h *Handover) addFile(f *os.File) fileIndex {
	h.files = append(h.files, f)
	return fileIndex(len(h.files) - 1)
}

// file returns the handed-over file at index i, or nil if there is none.
func (h *Handover) file(i fileIndex) *os.File {
	if i < 0 || int(i) >= len(h.files) {
		return nil
	}
	return h.files[i]
}

// conn turns the handed-over file at index i into a network connection, and closes the file.
func (h *Handover) conn(i fileIndex) (net.Conn, error) {
	f := h.file(i)
	if f == nil {
		return nil, errors.New("a connection is missing")
	}
	defer f.Close()
	return net.FileConn(f)
}

// HandOver stops the proxy and moves its open ports and sessions into h, for the next process in a restart. Call it after Finish, instead
// of Close.
func (p *Proxy) HandOver(h *Handover) {
	for _, d := range p.listeners {
		d.handOver(h)
	}
}

// handOver moves the port, its waiting clients and its sessions into h, for the next process. It closes sessions for which the proxy itself
// uses TLS.
func (d *listener) handOver(h *Handover) {
	defer d.close()
	d.stopAccepting(true)
	if d.kept == nil {
		return
	}
	r, _ := d.currentRoute()
	state := portState{Socket: h.addFile(d.kept), Epoch: r.epoch, Writer: r.writer}
	for _, client := range d.left {
		state.Waiting = append(state.Waiting, h.addConn(client))
	}
	d.kept, d.left = nil, nil
	for _, s := range d.openSessions() {
		if s.protection != encrypted && s.pause() {
			state.Sessions = append(state.Sessions, sessionState{Client: h.addConn(s.client), Server: h.addConn(s.server), Addr: s.addr,
				Began: s.began, Protection: s.protection, Dialog: s.gate.dialog, Traffic: s.gate.traffic, Unsent: s.unsent})
			d.unregister(s)
		}
	}
	h.Ports[d.addr] = state
	d.p.logger.Info("connections handed over", "addr", d.addr, "sessions", len(state.Sessions), "waiting", len(state.Waiting))
}

// TakeOver adopts the previous process's ports and sessions from h. Call it before Listen. No byte is forwarded before the first config,
// which decides whether the sessions continue.
func (p *Proxy) TakeOver(h *Handover) error {
	var failed []error
	for _, d := range p.listeners {
		if state, there := h.Ports[d.addr]; there {
			failed = append(failed, d.takeOver(h, state))
		}
	}
	return errors.Join(failed...)
}

// takeOver adopts a port and its connections from the previous process, and starts accepting. state names their files in h.
func (d *listener) takeOver(h *Handover, state portState) error {
	l, err := socket.Attach(h.file(state.Socket))
	if err != nil {
		return fmt.Errorf("%s: %w", d.addr, err)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.route.epoch, d.route.writer = state.Epoch, state.Writer
	for _, was := range state.Sessions {
		if s := d.restoreSession(h, was); s != nil {
			d.sessions[s], d.inherited = struct{}{}, append(d.inherited, s)
		}
	}
	d.noConfig = time.AfterFunc(d.p.cfg.Wait, func() { d.startInherited(true) })
	for _, i := range state.Waiting {
		if client, err := h.conn(i); err == nil {
			d.serving.Go(func() { d.serve(client) })
		}
	}
	d.p.logger.Info("connections taken over", "addr", d.addr, "sessions", len(d.inherited), "lost", len(state.Sessions)-len(d.inherited))
	d.startAccepting(l)
	return nil
}

// restoreSession rebuilds a session from a Handover. It returns nil if one of its two connections is lost.
func (d *listener) restoreSession(h *Handover, was sessionState) *session {
	client, err := h.conn(was.Client)
	if err != nil {
		return nil
	}
	conn, _ := h.conn(was.Server)
	server, isTCP := conn.(*net.TCPConn)
	if !isTCP {
		_ = client.Close()
		return nil
	}
	_ = server.SetKeepAliveConfig(keepAlive)
	s := newSession(d, was.Addr)
	s.began, s.protection, s.gate.dialog, s.gate.traffic, s.unsent = was.Began, was.Protection, was.Dialog, was.Traffic, was.Unsent
	s.attach(client, server)
	return s
}

// startInherited resumes the sessions taken over from the previous process, or closes them if cut is set.
func (d *listener) startInherited(cut bool) {
	d.mu.Lock()
	inherited := d.inherited
	if d.inherited = nil; d.noConfig != nil {
		d.noConfig.Stop()
	}
	d.mu.Unlock()
	for _, s := range inherited {
		if cut {
			s.cut()
		}
		s.start()
	}
}
