package enroll

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/mysql/gtidmode"
	"github.com/failoverd/failoverd/internal/pki"
)

// The names under which mysqld finds its keys in the data directory without any setting. A clone leaves these files alone.
const (
	mysqlCA, mysqlCert, mysqlKey = "ca.pem", "server-cert.pem", "server-key.pem"
	privateRSA, publicRSA        = "private_key.pem", "public_key.pem"
	// formerSuffix is appended to the name of the saved copy of a key file that mysqld had generated.
	formerSuffix = ".before-failoverd"
)

// planTLSKeys adds the step that replaces mysqld's auto-generated TLS and RSA keys. It precedes a restart, which loads the RSA pair.
//
// A replica can verify its source only if both have a certificate of the installation. Otherwise it sends the replication password to
// whatever answers. So a server keeps MySQL's own certificate only where a link may verify that one: the link would break.
func (d *database) planTLSKeys(p *Plan) {
	maker := d.keysOrigin()
	text := "give MySQL a certificate of the installation's CA, and the RSA pair of " + d.product
	switch {
	case maker == pki.ByPerson:
		return
	case maker == pki.ByMySQL && d.facts.VerifiesSource:
		p.note("%s", d.describeKeptKeys(d.Name))
		return
	case maker == pki.ByMySQL && d.past.HasReplicas:
		p.addStep(text+", unless a replica verifies MySQL's own CA", d.installKeysUnlessVerified)
	default:
		p.addStep(text, d.installKeys)
	}
	if maker == pki.ByMySQL && !d.isUnused() {
		p.note("Clients that verify MySQL's own %s need %s from now on. Clients and replicas with a copy of its %s need the new one after "+
			"MySQL's next start.", mysqlCA, caFile, publicRSA)
		p.remark("If clients log in with a certificate of MySQL's own CA, append %s to %s at the other servers, and run "+
			"ALTER INSTANCE RELOAD TLS there.", d.inDataDir(mysqlCA)+formerSuffix, mysqlCA)
	}
}

// installKeysUnlessVerified is installKeys for a server with replicas. It logs in at them only if one of them has TLS.
func (d *database) installKeysUnlessVerified(ctx context.Context) error {
	finder := d.finder(searchPatience)
	found, err := finder.Direct(ctx)
	if err == nil && slices.ContainsFunc(found.Replicas, gtidmode.Replica.MayVerify) {
		found, err = finder.Find(ctx)
	}
	if err != nil {
		return err
	}
	if at := slices.IndexFunc(found.Replicas, gtidmode.Replica.MayVerify); at >= 0 {
		d.outcome = append(d.outcome, d.describeKeptKeys(found.Replicas[at].String()))
		return nil
	}
	return d.installKeys(ctx)
}

// describeKeptKeys says why the server keeps MySQL's own keys, and how it gets those of the installation.
func (d *database) describeKeptKeys(replica string) string {
	return fmt.Sprintf("MySQL keeps its own certificate, because the replication of %s may verify a CA. To replace it, clear SOURCE_SSL_CA "+
		"at all replicas, and enroll %s again.", replica, d.Name)
}

// keysOrigin returns who has made the certificate that MySQL is configured with.
func (d *database) keysOrigin() pki.CertOrigin {
	if is := d.facts.Variables; is["ssl_ca"] != mysqlCA || is["ssl_cert"] != mysqlCert || is["ssl_key"] != mysqlKey {
		return pki.ByPerson
	}
	return pki.OriginOf(d.inDataDir(mysqlCert))
}

// inDataDir returns the path of the file name in MySQL's datadir.
func (d *database) inDataDir(name string) string {
	return filepath.Join(d.facts.Variables["datadir"], name)
}

// installKeys gets the keys from the leader, writes them, and lets MySQL use the certificate for new connections.
func (d *database) installKeys(ctx context.Context) error {
	key, keys, err := requestMySQLKeys(ctx)
	refusal, refused := errors.AsType[*api.Error](err)
	if refused && refusal.Code == api.Refused || err == nil && keys.Certificate == "" {
		d.outcome = append(d.outcome, "MySQL keeps its own keys: the watchers have another CA in mysql.ca, or another issuer.")
		return nil
	}
	if err != nil {
		return err
	}
	ca, err := os.ReadFile(caFile)
	if err != nil {
		return err
	}
	formerCA, _ := os.ReadFile(d.inDataDir(mysqlCA)) // it may have signed certificates of clients
	files := []file{{mysqlCA, string(pki.Bundle(ca, []byte(keys.Certificate), formerCA)), public},
		{mysqlKey, string(key), private}, {mysqlCert, keys.Certificate, public}}
	if is := d.facts.Variables; is["caching_sha2_password_private_key_path"] == privateRSA &&
		is["caching_sha2_password_public_key_path"] == publicRSA {
		files = append(files, file{privateRSA, keys.PrivateRSA, private}, file{publicRSA, keys.PublicRSA, public})
	}
	for _, f := range files {
		if err := d.replaceInDataDir(f); err != nil {
			return err
		}
	}
	return d.mysql.ReloadTLS(ctx)
}

// requestMySQLKeys generates a private key for MySQL. It returns the key in PEM, with the certificate and RSA pair from the leader.
func requestMySQLKeys(ctx context.Context) (keyPEM []byte, keys api.MySQLKeys, err error) {
	c, err := newAPIClient(pki.RoleGuard)
	if err != nil {
		return nil, keys, err
	}
	keyPEM, public, err := pki.NewMySQLKey()
	if err == nil {
		keys, err = c.MySQLKeys(ctx, api.MySQLKeysRequest{PublicKey: public})
	}
	return keyPEM, keys, err
}

// replaceInDataDir writes a file into MySQL's data directory, with that directory's owner. It keeps a copy of the original file.
func (d *database) replaceInDataDir(f file) error {
	path := d.inDataDir(f.path)
	if err := os.Link(path, path+formerSuffix); err != nil && !errors.Is(err, fs.ErrExist) && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	dir, err := os.Stat(filepath.Dir(path))
	if err != nil {
		return err
	}
	owner := dir.Sys().(*syscall.Stat_t)
	return file{path, f.content, f.mode}.replace(int(owner.Uid), int(owner.Gid))
}
