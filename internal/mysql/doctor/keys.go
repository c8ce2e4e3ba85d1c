package doctor

import (
	"bytes"
	"cmp"
	"context"
	"crypto/x509"
	"database/sql"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
)

// serverKeys holds the TLS certificates, TLS requirement and RSA key that a client's login may depend on at one server.
type serverKeys struct {
	known bool // false if the keys could not be read
	// certificates is the server's certificate chain, leaf first. It is empty without TLS.
	certificates []*x509.Certificate
	requiresTLS  bool
	rsaKey       string
}

// readKeys reads a server's TLS requirement and RSA key. certificates are from its TLS handshake. After an error, k.known is false.
func readKeys(ctx context.Context, cn *sql.Conn, certificates []*x509.Certificate) (k serverKeys) {
	k.certificates = certificates
	k.known = cn.QueryRowContext(ctx, keysSQL).Scan(&k.requiresTLS, &k.rsaKey) == nil
	return k
}

// authority returns an identifier of the top CA in the certificate chain. The CA's name is not enough: all CAs that one MySQL version
// generates have the same name.
func (k serverKeys) authority() string {
	top := k.certificates[len(k.certificates)-1]
	if !bytes.Equal(top.RawIssuer, top.RawSubject) {
		return cmp.Or(string(top.AuthorityKeyId), string(top.RawIssuer))
	}
	return cmp.Or(string(top.SubjectKeyId), string(top.RawSubjectPublicKeyInfo))
}

// differences lists the reasons why logins that work at the master would fail at this server.
func (k serverKeys) differences(master serverKeys) (all []string) {
	switch {
	case len(master.certificates) == 0:
	case len(k.certificates) == 0:
		all = append(all, "no TLS (error 2026 for clients that require it)")
	case k.authority() != master.authority():
		all = append(all, "a certificate of another CA (error 2026 with VERIFY_CA)")
	}
	if k.rsaKey != master.rsaKey {
		all = append(all, "another RSA key (error 1045 for clients with a copy of the key)")
	}
	if k.requiresTLS && !master.requiresTLS {
		all = append(all, "require_secure_transport = ON (error 3159 without TLS)")
	}
	return all
}

// checkKeys checks each server's certificate, and compares the TLS and RSA keys of each server that may be promoted with the master's.
func checkKeys(examinations []Examination, now time.Time) (out []Finding) {
	master := slices.IndexFunc(examinations, func(x Examination) bool { return x.at.isMaster && x.gathered.keys.known })
	for _, x := range examinations {
		keys := x.gathered.keys
		if !keys.known {
			continue
		}
		out = append(out, keys.checkCertificate(x.at, now))
		if master < 0 || x.at.isMaster || x.Server.Seat == topology.Dump || x.Server.Promote == topology.PromoteNever {
			continue
		}
		theirs := examinations[master].gathered
		if x.gathered.dropIns.has(conn.MarkNewRSAPair) || theirs.dropIns.has(conn.MarkNewRSAPair) { // restart-due says so
			keys.rsaKey = theirs.keys.rsaKey
		}
		f := x.at.met("same-keys", "as at the master")
		if differences := keys.differences(theirs.keys); len(differences) > 0 {
			f = x.at.unmet("same-keys", "unlike the master it has "+strings.Join(differences, ", "))
		}
		out = append(out, f)
	}
	return out
}

// checkCertificate warns of a server without TLS, and from 30 days before its certificate expires.
func (k serverKeys) checkCertificate(at serverContext, now time.Time) Finding {
	if len(k.certificates) == 0 {
		return at.unmet("server-tls", "it offers no TLS that failoverd speaks")
	}
	until := k.certificates[0].NotAfter
	if until.Before(now.AddDate(0, 0, 30)) {
		return at.unmet("server-tls", "its certificate ends on "+until.Format(time.DateOnly))
	}
	return at.met("server-tls", "its certificate is valid")
}
