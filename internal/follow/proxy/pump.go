package proxy

import (
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"
)

// pumpBuffer is the size of a session's copy buffer in each direction: one TLS record.
const pumpBuffer = 16 << 10

// pump copies bytes between client and server through the gate (which decides when a drain closes the session), with one goroutine for each
// direction, until the session ends or is paused.
func (s *session) pump() {
	if l := s.prepareServerConn(); l != nil {
		var up sync.WaitGroup
		up.Go(func() { s.copyToServer(l) })
		if err := s.copyToClient(l); !s.isPauseError(err) {
			s.countEnd(err != nil && !s.isCut())
			s.cut()
		}
		up.Wait()
	}
	cut := s.isCut()
	close(s.stopped)
	if cut {
		s.listener.unregister(s)
		s.closeClient()
	}
}

// closeClient closes the client's connection. After an error packet it first discards the client's input: on a Unix socket, a client that
// cannot write its next command reads no response.
func (s *session) closeClient() {
	defer s.client.Close()
	if s.errorSent && s.closeWrite() {
		_ = s.client.SetReadDeadline(time.Now().Add(readerGrace))
		_, _ = io.Copy(io.Discard, s.client)
	}
}

// prepareServerConn returns the server connection, after starting TLS on it if the password needs that. It returns nil if this ended the
// session.
func (s *session) prepareServerConn() *serverConn {
	l := &serverConn{Conn: s.server}
	if s.protection != encrypted {
		return l
	}
	limit := time.AfterFunc(loginTimeout, s.cut)
	defer limit.Stop()
	if err := l.startTLS(s.client, &s.gate); err != nil {
		s.refuse(2, fmt.Sprintf("no TLS connection to %s: %s", s.addr, unwrapOpError(err)))
		s.cut()
		return nil
	}
	return l
}

// isPauseError reports whether err is only the timeout by which a handover paused the session.
func (s *session) isPauseError(err error) bool {
	return s.parked.Load() && errors.Is(err, os.ErrDeadlineExceeded)
}

// copyToServer forwards the client's bytes to the server connection l, until either side ends or the session is paused.
func (s *session) copyToServer(l *serverConn) {
	buffer, client, server := make([]byte, pumpBuffer), direct(s.client), l.direct()
	for flush(server, &s.unsent.ToServer) == nil { // else the other direction delivers the server's last words, and ends then
		n, err := client.Read(buffer)
		switch {
		case errors.Is(err, io.EOF):
			l.closeWrite()
			return
		case s.isPauseError(err):
			return
		case err != nil || !s.awaitGate(buffer[:n]):
			s.cut()
			return
		}
		s.unsent.ToServer = buffer[:n]
	}
}

// awaitGate blocks while a drain holds back b, the client's next bytes. It returns true when b may be forwarded, and false if the session
// ends instead.
func (s *session) awaitGate(b []byte) bool {
	for {
		if verdict := s.gate.fromClient(b, time.Now()); verdict != wait {
			return verdict == pass
		}
		select {
		case <-s.resumed:
		case <-s.over:
			return false
		}
	}
}

// copyToClient copies the server's bytes to the client. It returns the I/O error that ended the copy, or nil if the proxy ended it.
func (s *session) copyToClient(l *serverConn) error {
	buffer, client, server := make([]byte, pumpBuffer), direct(s.client), l.direct()
	s.sending.Lock()
	defer s.sending.Unlock()
	for verdict := pass; ; {
		if err := flush(client, &s.unsent.ToClient); err != nil || verdict == passLast {
			return err
		}
		s.sending.Unlock()
		n, err := server.Read(buffer)
		s.sending.Lock()
		if n == 0 && err != nil { // an error that comes with bytes comes again
			if !s.isPauseError(err) {
				s.sendFinalPacket(s.gate.finalErrorPacket())
			}
			return err
		}
		if verdict = s.gate.fromServer(buffer[:n], time.Now()); verdict == end {
			return nil
		}
		if s.protection == noPassword && s.gate.wantsPassword() {
			s.refuse(buffer[min(n, headerBytes)-1], s.addr+" offers no TLS, and the client of a Unix socket would send it the "+
				"password in clear: turn TLS on at the server, or connect to the proxy by TCP")
			return nil
		}
		s.unsent.ToClient = buffer[:n]
	}
}

// flush writes *b, and leaves the unwritten rest in *b.
func flush(to io.Writer, b *[]byte) error {
	if len(*b) == 0 {
		return nil
	}
	n, err := to.Write(*b)
	*b = (*b)[n:]
	return err
}

// refuse sends the client a final error packet with this sequence number and reason.
func (s *session) refuse(number byte, why string) {
	s.sendFinalPacket(newErrorPacket(number, "failoverd: "+why))
}

// sendFinalPacket writes a last error packet to the client, unless packet is empty, and records whether that worked.
func (s *session) sendFinalPacket(packet []byte) {
	if len(packet) > 0 {
		_ = s.client.SetWriteDeadline(time.Now().Add(errorWriteTimeout))
		_, err := s.client.Write(packet)
		s.errorSent = err == nil
	}
}
