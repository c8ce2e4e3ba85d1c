package proxy

import (
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"time"
)

// passwordProtection says how the proxy protects the password of a Unix socket client. MySQL clients consider a socket secure, and send
// the password in clear when caching_sha2_password asks for it. A server accepts that only over TLS, and the network must not see it.
type passwordProtection int

const (
	passThrough passwordProtection = iota // a TCP client protects its password itself
	encrypted                             // the proxy uses TLS to the server
	noPassword                            // the server has no TLS: the session ends before the client is asked for its password
)

const (
	// loginTimeout is how long a client and the TLS handshake may take to begin a login: MySQL's default of connect_timeout.
	loginTimeout = 10 * time.Second
	// sslRequestBytes is the payload length of an SSLRequest packet. A login packet begins with the same bytes.
	sslRequestBytes = 32
	// maxLoginBytes limits a client's first packet. The server accepts 64 kB of connection attributes.
	maxLoginBytes = 128 << 10
)

// serverTLS is the TLS config towards the servers. Like ssl-mode=REQUIRED it verifies no certificate, because most are self-signed. A
// client that wants verification requests TLS itself.
var serverTLS = &tls.Config{InsecureSkipVerify: true, ClientSessionCache: tls.NewLRUClientSessionCache(0)}

// protectionFor chooses the password protection for a Unix socket client, by whether the server's greeting offers TLS.
func protectionFor(greeting []byte) passwordProtection {
	const toFlags = 4 + 8 + 1 // from the version's text: the connection's ID, a part of the nonce, a filler
	_, behindVersion, _ := bytes.Cut(greeting[headerBytes:], []byte{0})
	if can, _ := uint16At(behindVersion, toFlags); can&clientSSL != 0 && payloadLength(greeting) == len(greeting)-headerBytes {
		return encrypted
	}
	return noPassword
}

// serverConn is a session's connection to the MySQL server. If the proxy has started TLS, the server has counted one packet more than the
// client, so the sequence numbers of the login packets are rewritten.
type serverConn struct {
	net.Conn
	up, down sequenceRewriter // to the server, and to the client
}

// startTLS reads the client's login packet, starts TLS to the server and forwards the packet. If the client requests TLS itself, it only
// forwards. The login packets are shown to g, which tracks the session's protocol state.
func (l *serverConn) startTLS(client io.ReadWriter, g *gate) error {
	first, err := readPacket(client)
	if err != nil {
		return err
	}
	login := first[headerBytes:]
	if len(login) < sslRequestBytes {
		return errors.New("the client's first packet is no login")
	}
	g.fromClient(first, time.Now()) // no gate ends a login
	can := binary.LittleEndian.Uint32(login)
	if can&clientSSL != 0 {
		_, err := l.Write(first)
		return err
	}
	binary.LittleEndian.PutUint32(login, can|clientSSL)
	if _, err := l.Conn.Write(newPacket(1, login[:sslRequestBytes])); err != nil {
		return err
	}
	l.Conn, l.up, l.down = tls.Client(l.Conn, serverTLS), sequenceRewriter{by: 1}, sequenceRewriter{by: -1, ofServer: true}
	if _, err := l.Write(first); err != nil {
		return err
	}
	answer, err := readPacket(l)
	if err != nil {
		return err
	}
	if nonce, is := bytes.CutPrefix(answer[headerBytes:], []byte("\xfesha256_password\x00")); is {
		return l.sha256Password(client, nonce)
	}
	g.fromServer(answer, time.Now())
	_, err = client.Write(answer)
	return err
}

// sha256Password handles a server's switch to sha256_password. Over TLS that needs the cleartext password, which a socket client sends
// only for caching_sha2_password. So the proxy asks the client with that plugin.
func (l *serverConn) sha256Password(client io.ReadWriter, nonce []byte) error {
	ask := func(number byte, question []byte) ([]byte, error) {
		if _, err := client.Write(newPacket(number, question)); err != nil {
			return nil, err
		}
		return readPacket(client)
	}
	reply, err := ask(2, append([]byte("\xfecaching_sha2_password\x00"), nonce...))
	if err == nil && len(reply) > headerBytes+1 { // else the password is empty, and the client awaits the result
		reply, err = ask(4, []byte{moreAuthPacket, fullAuthentication})
		l.up.by, l.down.by = -1, 1
	}
	if err == nil {
		_, err = l.Write(reply)
	}
	return err
}

// readPacket reads one MySQL packet of the login phase, including its header.
func readPacket(from io.Reader) ([]byte, error) {
	packet := make([]byte, headerBytes)
	if _, err := io.ReadFull(from, packet); err != nil {
		return nil, err
	}
	if payloadLength(packet) > maxLoginBytes {
		return nil, errors.New("a packet is too long for a login")
	}
	packet = append(packet, make([]byte, payloadLength(packet))...)
	_, err := io.ReadFull(from, packet[headerBytes:])
	return packet, err
}

// direct returns the fastest way for one goroutine to read or write. Only the proxy's own TLS rewrites anything.
func (l *serverConn) direct() io.ReadWriter {
	if _, encrypted := l.Conn.(*tls.Conn); encrypted {
		return l
	}
	return direct(l.Conn)
}

func (l *serverConn) Read(b []byte) (int, error) {
	n, err := l.Conn.Read(b)
	l.down.apply(b[:n])
	return n, err
}

// Write sends b to the server. During the login it rewrites the sequence numbers in b in place.
func (l *serverConn) Write(b []byte) (int, error) {
	l.up.apply(b)
	return l.Conn.Write(b)
}

func (l *serverConn) closeWrite() {
	if half, can := l.Conn.(interface{ CloseWrite() error }); can {
		_ = half.CloseWrite() // if it fails, so does the read
	}
}

// sequenceRewriter shifts the packet sequence numbers in one direction until the login ends: at the client's first command, which has
// number 0, or at the server's OK or error packet.
type sequenceRewriter struct {
	by       int               // the amount to add; 0 when the login is over
	ofServer bool              // true for the direction from the server to the client
	head     [headerBytes]byte // the header of the current packet
	at       int               // the offset in the current packet, including its header
}

// apply shifts, in place, the sequence numbers in b, the next bytes of the stream.
func (r *sequenceRewriter) apply(b []byte) {
	for i := 0; i < len(b) && r.by != 0; i++ {
		if r.at < headerBytes {
			r.head[r.at] = b[i]
		}
		switch {
		case r.at == headerBytes-1 && b[i] == 0, r.at == headerBytes && r.ofServer && (b[i] == okPacket || b[i] == errorPacket):
			r.by = 0
		case r.at == headerBytes-1:
			b[i] += byte(r.by)
		}
		if r.at++; r.at >= headerBytes && r.at == headerBytes+payloadLength(r.head[:]) {
			r.at = 0
		}
	}
}
