package proxy

import (
	"errors"
	"fmt"
	"net"
	"os"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// relays carry the bytes of all TCP connections. Each relay is one loop over one epoll instance, with one buffer. A pump wakes a
// goroutine for each message and asks for more after each: that costs a fifth of the queries per second.
type relays struct {
	all  []*relay
	turn atomic.Uint32
}

// processors is how many relays there are: one for each processor, for a busy machine gives each
// thread its share. Each keeps one of Go's processors (see soon), so as many are added for the rest of the program.
var processors = sync.OnceValue(func() int {
	n := runtime.GOMAXPROCS(0)
	runtime.GOMAXPROCS(2 * n)
	return n
})

func newRelays() (*relays, error) {
	rs := &relays{}
	for range processors() {
		r, err := newRelay()
		if err != nil {
			rs.close()
			return nil, err
		}
		rs.all = append(rs.all, r)
	}
	return rs, nil
}

// line is a carrier whose bytes a relay moves. Its ends and over belong to the relay's loop.
type line struct {
	relay          *relay
	session        *session
	client, server *end
	over           bool
}

// carrierFor gives a new session to a relay, which carries nothing before it is joined.
func (rs *relays) carrierFor(s *session) carrier {
	return &line{relay: rs.all[int(rs.turn.Add(1))%len(rs.all)], session: s}
}

func (l *line) join(client net.Conn, server *net.TCPConn) error {
	clientFD, clientErr := takeOver(client.(*net.TCPConn))
	serverFD, serverErr := takeOver(server)
	if err := errors.Join(clientErr, serverErr); err != nil {
		for _, fd := range []int{clientFD, serverFD} {
			if fd >= 0 {
				_ = unix.Close(fd)
			}
		}
		l.session.listener.ended(l.session)
		return err
	}
	l.relay.post(func() { l.relay.add(l, clientFD, serverFD) })
	return nil
}

// takeOver returns the socket and takes it away from Go's own event loop, which would wake up for it too.
func takeOver(conn *net.TCPConn) (fd int, err error) {
	defer conn.Close()
	raw, err := conn.SyscallConn()
	if err != nil {
		return -1, err
	}
	fd = -1
	controlErr := raw.Control(func(own uintptr) { fd, err = unix.FcntlInt(own, unix.F_DUPFD_CLOEXEC, 0) })
	return fd, errors.Join(controlErr, err)
}

func (l *line) resume() {
	l.relay.post(func() {
		if !l.over && l.client != nil && l.client.gated {
			l.relay.pass(l.client, l.client.held)
		}
	})
}

func (l *line) cut(done func()) {
	l.relay.post(func() {
		l.relay.cut(l)
		done()
	})
}

func (rs *relays) close() {
	for _, r := range rs.all {
		r.stop()
	}
}

const (
	// chunk is the most that is moved at a time.
	chunk = 64 << 10
	// lastWords is how many chunks of a server are still delivered when its session is cut.
	lastWords = 16
)

// relay is one loop. Only its goroutine touches the ends and their sockets; others give it orders.
type relay struct {
	epoll, wake int
	buffer      []byte // unused between two events
	ends        []*end // by socket
	ending      bool

	mu      sync.Mutex
	orders  []func()
	stopped bool // the loop has ended
	ended   chan struct{}
}

// end is one side of a session.
type end struct {
	fd       int
	peer     *end
	line     *line
	held     []byte // came from here and has not gone to the peer yet; nothing more is read meanwhile
	gated    bool   // held waits for the gate, and not for the peer
	last     bool   // no more will come from here
	interest uint32
}

func newRelay() (*relay, error) {
	r := &relay{buffer: make([]byte, chunk), ended: make(chan struct{})}
	var err error
	if r.epoll, err = unix.EpollCreate1(unix.EPOLL_CLOEXEC); err != nil {
		return nil, os.NewSyscallError("epoll_create1", err)
	}
	if r.wake, err = unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK); err != nil {
		return nil, os.NewSyscallError("eventfd", err)
	}
	if err := unix.EpollCtl(r.epoll, unix.EPOLL_CTL_ADD, r.wake, &unix.EpollEvent{Events: unix.EPOLLIN, Fd: int32(r.wake)}); err != nil {
		return nil, os.NewSyscallError("epoll_ctl", err)
	}
	go r.run()
	return r, nil
}

// post has the event loop run do. Once the loop has ended, it runs here.
func (r *relay) post(do func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.stopped {
		do()
		return
	}
	r.orders = append(r.orders, do)
	if len(r.orders) == 1 {
		_, _ = unix.Write(r.wake, []byte{1, 0, 0, 0, 0, 0, 0, 0}) // fails only if the loop is to wake up anyway
	}
}

func (r *relay) stop() {
	r.post(func() { r.ending = true })
	<-r.ended
}

// soonLimit is how long soon waits at most, in milliseconds.
const soonLimit = 10

// soon waits for events without telling Go's scheduler, so that the loop keeps its processor while messages keep coming.
// Otherwise it would lose it and get another one all the time, which costs a tenth of the queries. The collector of
// garbage interrupts it by a signal.
func (r *relay) soon(events []unix.EpollEvent) (n int, err error) {
	got, _, errno := unix.RawSyscall6(unix.SYS_EPOLL_PWAIT, uintptr(r.epoll), uintptr(unsafe.Pointer(&events[0])), uintptr(len(events)),
		soonLimit, 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(got), nil
}

func (r *relay) run() {
	defer close(r.ended)
	events := make([]unix.EpollEvent, 128)
	for {
		n, err := r.soon(events)
		if n == 0 && err == nil {
			n, err = unix.EpollWait(r.epoll, events, -1)
		}
		if err != nil && !errors.Is(err, unix.EINTR) {
			panic(fmt.Sprintf("epoll_wait: %s", err)) // only a wrong descriptor can do that
		}
		woken := false
		for _, event := range events[:max(n, 0)] {
			if int(event.Fd) == r.wake {
				woken = true
			} else if e := r.ends[event.Fd]; e != nil { // it may have ended with an event before
				r.handle(e, event.Events)
			}
		}
		if woken && r.obey() {
			return
		}
	}
}

// obey carries out the orders and says whether the loop is to end.
func (r *relay) obey() bool {
	var count [8]byte
	_, _ = unix.Read(r.wake, count[:])
	r.mu.Lock()
	orders := r.orders
	r.orders = nil
	r.mu.Unlock()
	for _, do := range orders {
		do()
	}
	if !r.ending {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stopped = true
	for _, do := range r.orders { // that came meanwhile
		do()
	}
	for _, e := range r.ends {
		if e != nil {
			r.cut(e.line)
		}
	}
	_ = unix.Close(r.wake)
	_ = unix.Close(r.epoll)
	return true
}

func (r *relay) add(l *line, client, server int) {
	l.client, l.server = &end{fd: client, line: l}, &end{fd: server, line: l}
	l.client.peer, l.server.peer = l.server, l.client
	if l.over || r.ending { // it was cut before it was joined
		l.over = false
		r.abort(l)
		return
	}
	for _, e := range []*end{l.client, l.server} {
		for e.fd >= len(r.ends) {
			r.ends = append(r.ends, make([]*end, 1024)...)
		}
		r.ends[e.fd] = e
		e.interest = unix.EPOLLIN
		if err := unix.EpollCtl(r.epoll, unix.EPOLL_CTL_ADD, e.fd, &unix.EpollEvent{Events: e.interest, Fd: int32(e.fd)}); err != nil {
			r.abort(l)
			return
		}
	}
}

func (r *relay) handle(e *end, events uint32) {
	if events&unix.EPOLLOUT != 0 && e.peer.blocked() {
		r.deliver(e.peer, e.peer.held)
	}
	if e.line.over || events&(unix.EPOLLIN|unix.EPOLLHUP|unix.EPOLLERR) == 0 {
		return
	}
	if e.interest&unix.EPOLLIN == 0 { // nothing is read here now, so this is the end of the connection
		r.finish(e.line)
		return
	}
	r.move(e)
}

// blocked says whether the end has bytes that its peer does not take yet.
func (e *end) blocked() bool { return e.held != nil && !e.gated }

// transfer is recvfrom(2) or sendto(2). As it never waits, Go's scheduler need not know of it.
func transfer(call uintptr, fd int, b []byte) (int, unix.Errno) {
	for {
		n, _, errno := unix.RawSyscall6(call, uintptr(fd), uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)), unix.MSG_NOSIGNAL, 0, 0)
		if errno != unix.EINTR {
			return int(n), errno
		}
	}
}

// move takes what came from one end to the other, and says whether there was anything.
func (r *relay) move(e *end) bool {
	n, errno := transfer(unix.SYS_RECVFROM, e.fd, r.buffer)
	switch {
	case errno == unix.EAGAIN:
	case errno != 0 || n == 0 && (e.peer.last || e.peer.gated):
		r.finish(e.line)
	case n == 0:
		e.last = true
		if e == e.line.server {
			e.line.sayFarewell()
		}
		_ = unix.Shutdown(e.peer.fd, unix.SHUT_WR)
		r.listen(e)
	default:
		r.pass(e, r.buffer[:n])
		return true
	}
	return false
}

// pass shows an end's bytes to the gate, and delivers them if it lets them through.
func (r *relay) pass(e *end, b []byte) {
	if g := &e.line.session.gate; e == e.line.server {
		g.fromServer(b, time.Now())
	} else if e.gated = !g.fromClient(b, time.Now()); e.gated {
		r.hold(e, b)
		return
	}
	r.deliver(e, b)
}

// deliver sends an end's bytes to its peer. The end keeps what that one does not take.
func (r *relay) deliver(e *end, b []byte) {
	for len(b) > 0 {
		n, errno := transfer(unix.SYS_SENDTO, e.peer.fd, b)
		if errno == unix.EAGAIN {
			r.hold(e, b)
			return
		}
		if errno != 0 {
			r.finish(e.line)
			return
		}
		b = b[n:]
	}
	if e.held != nil {
		e.held = nil
		r.listen(e)
		r.listen(e.peer)
	}
}

// hold leaves bytes with their end. They are in the relay's buffer, unless the end held them before.
func (r *relay) hold(e *end, b []byte) {
	if e.held == nil {
		b = slices.Clone(b)
	}
	e.held = b
	r.listen(e)
	r.listen(e.peer)
}

// listen asks for the events that an end waits for now.
func (r *relay) listen(e *end) {
	var want uint32
	if !e.last && e.held == nil {
		want |= unix.EPOLLIN
	}
	if e.peer.blocked() {
		want |= unix.EPOLLOUT
	}
	if want == e.interest || e.line.over {
		return
	}
	e.interest = want
	// a socket that is there can be changed
	_ = unix.EpollCtl(r.epoll, unix.EPOLL_CTL_MOD, e.fd, &unix.EpollEvent{Events: want, Fd: int32(e.fd)})
}

// cut ends a session in favour of the server's past and against its future.
func (r *relay) cut(l *line) {
	if l.server == nil {
		l.over = true // add will see it
		return
	}
	for range lastWords {
		if l.over || l.server.held != nil || l.server.last || !r.move(l.server) {
			break
		}
	}
	r.abort(l)
}

// abort has the kernel drop what it has not sent to the server yet: with a limit of 0 it resets the connection.
func (r *relay) abort(l *line) {
	if !l.over {
		_ = unix.SetsockoptLinger(l.server.fd, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1})
		r.finish(l)
	}
}

func (r *relay) finish(l *line) {
	if l.over {
		return
	}
	l.over = true
	if !l.server.last {
		l.sayFarewell()
	}
	for _, e := range []*end{l.client, l.server} {
		if e.fd < len(r.ends) && r.ends[e.fd] == e {
			r.ends[e.fd] = nil
		}
		_ = unix.Close(e.fd)
	}
	l.session.listener.ended(l.session)
}

// sayFarewell sends the gate's farewell, unless the client has not taken all of the server's bytes.
func (l *line) sayFarewell() {
	if last := l.session.gate.farewell(); len(last) > 0 && l.server.held == nil {
		transfer(unix.SYS_SENDTO, l.client.fd, last)
	}
}
