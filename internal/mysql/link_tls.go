package mysql

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
)

// minLinkTLS returns the weakest TLS settings that the configuration allows on a replication link.
func (r Replication) minLinkTLS() topology.LinkTLS {
	return topology.LinkTLS{On: r.TLS || r.CA != "", CA: r.CA, Verify: r.CA != "" && !r.AnyHost}
}

// raiseTLS returns a link's current TLS settings (has), strengthened to the minimum (least). File paths that are set in has are kept.
func raiseTLS(has, least topology.LinkTLS) topology.LinkTLS {
	has.On, has.Verify, has.CA = has.On || least.On, has.Verify || least.Verify, cmp.Or(has.CA, least.CA)
	if has.Cert == "" && least.Cert != "" {
		has.Cert, has.Key = least.Cert, least.Key
	}
	return has
}

// linkMeans is what a server has to verify one source or donor.
type linkMeans struct {
	source string // its address
	proof  topology.SourceProof
	sslCA  string // the server's own ssl_ca
}

// meansToVerify returns what this server has to verify the one at source. cn is a session with this server.
func (s *Server) meansToVerify(ctx context.Context, cn *sql.Conn, source string) (linkMeans, error) {
	m := linkMeans{source: source, proof: s.cfg.Account.Links().Proof(s.cfg.Addr, source)}
	if !m.proof.SameIssuer {
		return m, nil
	}
	err := cn.QueryRowContext(ctx, sslCASQL).Scan(&m.sslCA)
	return m, err
}

// sslCASQL needs no privilege.
const sslCASQL = `SELECT COALESCE(@@GLOBAL.ssl_ca, '')`

// certainFiles returns the CA files that are known to verify the source. The site's own comes first: it serves for every source.
func (m linkMeans) certainFiles() (files []string) {
	if m.proof.SameCA && m.sslCA != "" {
		files = append(files, m.sslCA)
	}
	if m.proof.Filed {
		files = append(files, topology.AuthorityFile(m.source))
	}
	return files
}

// likelyFiles returns the CA files that may verify the source. has is the link's TLS so far.
func (m linkMeans) likelyFiles(has topology.LinkTLS) (files []string) {
	if m.proof.SameIssuer && m.sslCA != "" {
		files = append(files, m.sslCA)
	}
	if !has.HasChosenCA() {
		return files
	}
	if byGuard, _ := path.Match(topology.AuthorityFiles, path.Base(has.CA)); byGuard { // a new leader has not heard the guard yet
		return append(files, topology.AuthorityFile(m.source))
	}
	return append(files, has.CA)
}

// tlsChoices lists the TLS settings that a replication link tries, from the strongest down to required. The list is needed because MySQL
// replicas have no PREFERRED mode. before is the link so far. If the source is known to be verifiable, a failure means that a stranger
// has answered, and no unverified choice follows. The exception is a link that has not verified so far: it must not break by the attempt.
func (m linkMeans) tlsChoices(required topology.LinkTLS, before linkState) (choices []topology.LinkTLS) {
	encrypted := required
	encrypted.On = true
	encrypted.Optional = !required.On
	if required.CA != "" || required.Verify {
		return []topology.LinkTLS{encrypted}
	}
	certain := m.certainFiles()
	named := m.proof.Named || (m.proof.Pin == "" && before.tls.Verify) // a stranger must not take the check away
	for _, file := range slices.Concat(certain, m.likelyFiles(before.tls)) {
		if verified := encrypted.VerifiedBy(file, named); !slices.Contains(choices, verified) {
			choices = append(choices, verified)
		}
	}
	if len(certain) > 0 && (before.isNew() || before.tls.HasChosenCA()) {
		return choices
	}
	choices = append(choices, encrypted)
	if !required.On {
		choices = append(choices, topology.LinkTLS{Optional: true})
	}
	return choices
}

// tlsOptions returns the CHANGE REPLICATION SOURCE options that change a link's TLS settings from has to want.
func tlsOptions(has, want topology.LinkTLS) (options string, args []any) {
	options, args = changeSourceTLS, []any{want.On, want.Verify, want.CA, want.Cert, want.Key}
	switch { // a person's list of versions stays
	case want.Optional:
		return options + changeSourceVersions, append(args, optionalTLS)
	case has.Optional:
		return options + changeSourceVersions, append(args, "")
	}
	return options, args
}

// verifyForServer makes a new handshake with a source or donor. It returns an error if that must be sent no password, or does not answer.
func (s *Server) verifyForServer(ctx context.Context, source string) error {
	if v := s.cfg.Account.Verifier(); v == nil || !v.Requires(source) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.cfg.Timeout)
	defer cancel()
	if _, err := s.cfg.Account.VerifiedChain(ctx, source); err != nil {
		return fmt.Errorf("%s: %w", source, err)
	}
	return nil
}

// refusesSource reports whether a stranger has answered the watcher at that address.
func (s *Server) refusesSource(source string) bool {
	v := s.cfg.Account.Verifier()
	return v != nil && v.Refused(source)
}

// noteChoice remembers a link that is left unverified, so that it is not restarted again and again.
func (s *Server) noteChoice(m linkMeans, chosen topology.LinkTLS) {
	if !chosen.Verifies() {
		s.cfg.Account.Links().GiveUp(s.cfg.Addr, m.source, m.proof)
	}
}

// tlsChooser returns the TLS settings that one link may try with these means, the strongest first.
type tlsChooser func(linkMeans) []topology.LinkTLS

// fallBackOnTLSError watches a receiver that was just started with the settings first, and applies another choice each time that TLS fails.
// Else an expired certificate, a missing file or one wrong line in the configuration would stop every acker. Each time it looks at the
// source again, which may have a new certificate, or be a stranger. A change without a running applier discards the relay log, so it is
// made only at a new link.
func (s *Server) fallBackOnTLSError(ctx context.Context, cn *sql.Conn, choose tlsChooser, first topology.LinkTLS, isNew bool) error {
	tried := []topology.LinkTLS{first}
	untried := func(m linkMeans) []topology.LinkTLS {
		return slices.DeleteFunc(choose(m), func(t topology.LinkTLS) bool { return slices.Contains(tried, t) })
	}
	for began := time.Now(); time.Since(began) < s.cfg.Timeout/2; {
		if len(untried(linkMeans{})) == 0 {
			return nil // not even a source that cannot be verified leaves a choice
		}
		time.Sleep(2*time.Millisecond + time.Since(began)/8)
		link, err := queryLinkState(ctx, cn)
		if err == nil && link.receiver == topology.Connecting && link.errorNumber == 0 {
			continue
		}
		if err != nil || link.errorNumber != conn.CodeClientTLS {
			return err
		}
		if s.verifyForServer(ctx, link.source()) != nil {
			return nil // the link shows its error, and tries again by itself
		}
		means, err := s.meansToVerify(ctx, cn, link.source())
		next := untried(means)
		if err != nil || len(next) == 0 {
			return err
		}
		if err := exec(ctx, cn, StopReceiverSQL); err != nil {
			return err
		}
		if link, err = queryLinkState(ctx, cn); err == nil && (link.applies || isNew) {
			s.noteChoice(means, next[0])
			err = s.correctLink(ctx, cn, link, next[0])
		}
		if err := errors.Join(err, exec(ctx, cn, StartReceiverSQL)); err != nil {
			return err
		}
		tried = append(tried, next[0])
	}
	return nil
}

// markUntriedTLS marks the links in f that run without verifying their source, and should try that now.
func (c *Config) markUntriedTLS(f *topology.Facts) {
	for _, link := range []*topology.Link{f.Link, f.Feed} {
		runs := link != nil && link.IO == topology.On && link.SQL == topology.On
		if runs && !link.TLS.Verifies() && c.Account.Links().Untried(c.Addr, link.SourceAddr) {
			link.UntriedTLS = true
		}
	}
}
