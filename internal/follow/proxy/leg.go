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

// protection says how the proxy protects the password of a Unix socket client. MySQL clients consider a socket secure, and send
// the password in clear when caching_sha2_password asks for it. A server accepts that only over TLS, and the network must not see it.
type protection int

const (
	asItIs     protection = iota // the client knows that it is on a network
	encrypted                    // the way from the proxy to the server is TLS
	noPassword                   // the server has no TLS: the session ends before the client is asked for its password
)

const (
	// loginTimeout is how long a client and the TLS handshake may take to begin a login: MySQL's default of connect_timeout.
	loginTimeout = 10 * time.Second
	// sslRequest is the payload length of an SSLRequest packet. A login packet begins with the same bytes.
	sslRequest = 32
	// longestLogin limits a client's first packet. The server accepts 64 kB of connection attributes.
	longestLogin = 128 << 10
)

// legTLS is the TLS config towards the servers. Like ssl-mode=REQUIRED it verifies no certificate, because most are self-signed. A
// client that wants verification requests TLS itself.
var legTLS = &tls.Config{InsecureSkipVerify: true, ClientSessionCache: tls.NewLRUClientSessionCache(0)}

// protectionFor chooses the password protection for a Unix socket client, by whether the server's greeting offers TLS.
func protectionFor(greeting []byte) protection {
	const toFlags = 4 + 8 + 1 // from the version's text: the connection's ID, a part of the nonce, a filler
	_, behindVersion, _ := bytes.Cut(greeting[packetHead:], []byte{0})
	if can, _ := uint16At(behindVersion, toFlags); can&clientSSL != 0 && lengthOf(greeting) == len(greeting)-packetHead {
		return encrypted
	}
	return noPassword
}

// leg is a session's connection to the MySQL server. If the proxy has started TLS, the server has counted one packet more than the
// client, so the sequence numbers of the login packets are rewritten.
type leg struct {
	net.Conn
	up, down renumbering
}

// encrypt reads the client's login packet, starts TLS to the server and forwards the packet. If the client requests TLS itself, it only
// forwards.
func (l *leg) encrypt(client io.ReadWriter, g *gate) error {
	first, err := readPacket(client)
	if err != nil {
		return err
	}
	login := first[packetHead:]
	if len(login) < sslRequest {
		return errors.New("the client's first packet is no login")
	}
	g.fromClient(first, time.Now()) // no gate ends a login
	can := binary.LittleEndian.Uint32(login)
	if can&clientSSL != 0 {
		_, err := l.Write(first)
		return err
	}
	binary.LittleEndian.PutUint32(login, can|clientSSL)
	if _, err := l.Conn.Write(packetOf(1, login[:sslRequest])); err != nil {
		return err
	}
	l.Conn, l.up, l.down = tls.Client(l.Conn, legTLS), renumbering{by: 1}, renumbering{by: -1, ofServer: true}
	if _, err := l.Write(first); err != nil {
		return err
	}
	answer, err := readPacket(l)
	if err != nil {
		return err
	}
	if nonce, is := bytes.CutPrefix(answer[packetHead:], []byte("\xfesha256_password\x00")); is {
		return l.sha256Password(client, nonce)
	}
	g.fromServer(answer, time.Now())
	_, err = client.Write(answer)
	return err
}

// sha256Password handles a server's switch to sha256_password. Over TLS that needs the cleartext password, which a socket client sends
// only for caching_sha2_password. So the proxy asks the client with that plugin.
func (l *leg) sha256Password(client io.ReadWriter, nonce []byte) error {
	ask := func(number byte, question []byte) ([]byte, error) {
		if _, err := client.Write(packetOf(number, question)); err != nil {
			return nil, err
		}
		return readPacket(client)
	}
	reply, err := ask(2, append([]byte("\xfecaching_sha2_password\x00"), nonce...))
	if err == nil && len(reply) > packetHead+1 { // else the password is empty, and the client awaits the result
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
	packet := make([]byte, packetHead)
	if _, err := io.ReadFull(from, packet); err != nil {
		return nil, err
	}
	if lengthOf(packet) > longestLogin {
		return nil, errors.New("a packet is too long for a login")
	}
	packet = append(packet, make([]byte, lengthOf(packet))...)
	_, err := io.ReadFull(from, packet[packetHead:])
	return packet, err
}

func (l *leg) Read(b []byte) (int, error) {
	n, err := l.Conn.Read(b)
	l.down.apply(b[:n])
	return n, err
}

// Write sends b to the server. During the login it rewrites the sequence numbers in b in place.
func (l *leg) Write(b []byte) (int, error) {
	l.up.apply(b)
	return l.Conn.Write(b)
}

func (l *leg) closeWrite() {
	if half, can := l.Conn.(interface{ CloseWrite() error }); can {
		_ = half.CloseWrite() // if it fails, so does the read
	}
}

// renumbering shifts the packet sequence numbers in one direction until the login ends: at the client's first command, which has
// number 0, or at the server's OK or error packet.
type renumbering struct {
	by       int // 0 when the login is over
	ofServer bool
	head     [packetHead]byte
	at       int // in the packet, with its head
}

func (r *renumbering) apply(b []byte) {
	for i := 0; i < len(b) && r.by != 0; i++ {
		if r.at < packetHead {
			r.head[r.at] = b[i]
		}
		switch {
		case r.at == packetHead-1 && b[i] == 0, r.at == packetHead && r.ofServer && (b[i] == okPacket || b[i] == errorPacket):
			r.by = 0
		case r.at == packetHead-1:
			b[i] += byte(r.by)
		}
		if r.at++; r.at >= packetHead && r.at == packetHead+lengthOf(r.head[:]) {
			r.at = 0
		}
	}
}
