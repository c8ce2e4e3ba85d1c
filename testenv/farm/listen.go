package farm

import (
	"context"
	"net"
	"sync/atomic"
	"time"
)

// Password is that of every account.
const Password = "farm"

// Accounts are those that the servers let in: of the probes, of failoverd's control and of replicas.
var Accounts = []string{"probe", "control", "replica"}

// version is the MySQL that the servers say they are.
const version = "8.4.6"

// logins counts the sessions of all servers, and gives each its id.
var logins atomic.Uint32

// Start boots the server: closed, without semi-sync, and following whom it followed.
func (s *Server) Start() error {
	listener, err := (&net.ListenConfig{KeepAlive: -1}).Listen(context.Background(), "tcp4", s.Addr())
	if err != nil {
		return err
	}
	s.chain.mu.Lock()
	defer s.chain.mu.Unlock()
	if s.down {
		s.down, s.closed, s.offline, s.acks, s.offers = false, true, false, 0, false
	}
	s.listener, s.sessions, s.started = listener, map[uint32]net.Conn{}, time.Now()
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go s.serve(conn)
		}
	}()
	return nil
}

// Kill ends the server: its sessions are reset, and new ones refused.
func (s *Server) Kill() {
	s.chain.mu.Lock()
	defer s.chain.mu.Unlock()
	if s.listener == nil {
		return
	}
	s.chain.pass()
	s.down, s.chain.revoked = true, time.Time{}
	s.listener.Close()
	s.listener = nil
	for _, conn := range s.sessions {
		_ = conn.(*net.TCPConn).SetLinger(0)
		conn.Close()
	}
}

// serve is one session, from its greeting to its end.
func (s *Server) serve(tcp net.Conn) {
	defer tcp.Close()
	conn, answers := newWire(tcp), &session{server: s, id: logins.Add(1)}
	var err error
	if answers.user, err = conn.login(answers.id); err != nil {
		return
	}
	s.chain.mu.Lock()
	if s.down {
		s.chain.mu.Unlock()
		return
	}
	s.sessions[answers.id] = tcp
	s.chain.mu.Unlock()
	answers.serve(conn)
	s.chain.mu.Lock()
	delete(s.sessions, answers.id)
	s.chain.mu.Unlock()
}
