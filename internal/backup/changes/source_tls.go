package changes

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"database/sql"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"path"
	"time"

	"github.com/go-mysql-org/go-mysql/server"

	"github.com/failoverd/failoverd/internal/host/dial"
	"github.com/failoverd/failoverd/internal/mysql/conn"
)

// sourceIdentity is how a replay's source proves who it is.
type sourceIdentity struct {
	key *rsa.PrivateKey
	tls *tls.Config // nil for a server without TLS
	// file has the certificate, on the server's host. It is "" without TLS, and may be for a server of this host.
	file string
}

// introduceTo returns the identity of this process as a source of the server. MySQL takes a CA only from a file on its own host, so the
// server is made to write that file. SQL cannot remove it again, but it holds no secret.
func (p *Player) introduceTo(ctx context.Context, db *sql.DB) (*sourceIdentity, error) {
	encrypted, err := conn.Encrypted(ctx, db)
	if err != nil {
		return nil, err
	}
	id := &sourceIdentity{}
	if id.key, err = rsa.GenerateKey(rand.Reader, 2048); err != nil {
		return nil, err
	}
	if encrypted {
		if id.tls, err = selfSignedTLS(id.key); err != nil {
			return nil, err
		}
		id.file, err = storeCertificate(ctx, db, id.tls.Certificates[0].Certificate[0])
	}
	return id, p.refuseUnverified(ctx, err)
}

// checkIntroduction returns an error if introduceTo is known to fail.
func (p *Player) checkIntroduction(ctx context.Context, db *sql.DB) error {
	encrypted, err := conn.Encrypted(ctx, db)
	if err != nil || !encrypted {
		return err
	}
	_, err = fileDirectory(ctx, db)
	return p.refuseUnverified(ctx, err)
}

// refuseUnverified returns the error for a server that cannot store the certificate because of cause. It is nil without a cause, and for a
// server of this host, where nobody else can answer at the source's port.
func (p *Player) refuseUnverified(ctx context.Context, cause error) error {
	if cause == nil || isOnThisHost(ctx, p.config.Addr) {
		return nil
	}
	return fmt.Errorf("the server could not verify this program, from which it would read the binary log: %w. "+
		"Run the restore on the server's own host, or give the server a directory as secure_file_priv and the account FILE", cause)
}

// fileDirectorySQL names the directory in which the server may write a file. It is NULL if there is none.
const fileDirectorySQL = `SELECT IF(@@GLOBAL.secure_file_priv = '', @@GLOBAL.datadir, NULLIF(@@GLOBAL.secure_file_priv, 'NULL'))`

// writeFileSQL fails if the file exists. Privilege: FILE.
const writeFileSQL = `SELECT ? INTO DUMPFILE ?`

// fileDirectory returns the directory in which the server may write a file.
func fileDirectory(ctx context.Context, db *sql.DB) (string, error) {
	var dir sql.NullString
	err := db.QueryRowContext(ctx, fileDirectorySQL).Scan(&dir)
	if err == nil && !dir.Valid {
		err = errors.New("secure_file_priv lets it store no certificate")
	}
	return dir.String, err
}

// storeCertificate makes the server write a certificate into a new file, and returns its path.
func storeCertificate(ctx context.Context, db *sql.DB, der []byte) (string, error) {
	dir, err := fileDirectory(ctx, db)
	if err != nil {
		return "", err
	}
	file := path.Join(dir, "failoverd-replay-"+rand.Text()[:10]+".pem")
	if _, err := db.ExecContext(ctx, writeFileSQL, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), file); err != nil {
		return "", fmt.Errorf("it does not store a certificate: %w", err)
	}
	return file, nil
}

// isOnThisHost reports whether a connection to addr is known not to leave this machine.
func isOnThisHost(ctx context.Context, addr string) bool {
	socket, err := dial.Dialer{Timeout: connectTimeout}.DialContext(ctx, "tcp", addr)
	if err != nil {
		return false
	}
	defer socket.Close()
	local, _, _ := net.SplitHostPort(socket.LocalAddr().String())
	remote, _, _ := net.SplitHostPort(socket.RemoteAddr().String())
	return local == remote || net.ParseIP(remote).IsLoopback()
}

// selfSignedTLS returns the TLS settings of a replay's source.
func selfSignedTLS(key *rsa.PrivateKey) (*tls.Config, error) {
	template := &x509.Certificate{Subject: pkix.Name{CommonName: "failoverd replay"}, NotAfter: time.Now().AddDate(1, 0, 0),
		NotBefore: time.Now().AddDate(-1, 0, 0)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, fmt.Errorf("certificate of the replay: %w", err)
	}
	return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}, MinVersion: tls.VersionTLS12}, nil
}

// linkStatement returns the CHANGE REPLICATION SOURCE that points a replica to s. Its placeholders are the host, user, password and CA.
func (s *source) linkStatement() string {
	ssl := 0
	if s.useTLS {
		ssl = 1
	}
	return fmt.Sprintf(changeSourceSQL, s.port(), ssl)
}

// writerOf returns the writer for the events to a logged-in replica. It refuses a replica that must use TLS and does not.
func (s *source) writerOf(c *server.Conn) (io.Writer, error) {
	if _, secure := c.Conn.Conn.(*tls.Conn); s.useTLS && !secure {
		return nil, errors.New("the replica connected without TLS")
	}
	return c.Conn.Conn, nil
}
