package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/failoverd/failoverd/internal/app/dump"
	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/pki"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// enrolledFile returns the path of the named file in the directory of this machine's client config file. has is true if the host has
// enrolled and the file exists.
func (c *cli) enrolledFile(name string) (path string, has bool) {
	dir := filepath.Dir(c.systemClient)
	path = filepath.Join(dir, name)
	_, noList := os.Stat(filepath.Join(dir, "watchers"))
	_, noFile := os.Stat(path)
	return path, c.systemClient != "" && noList == nil && noFile == nil
}

// hostConnection returns the connection with the most privileged service certificate of this enrolled host. It is zero on other hosts.
func (c *cli) hostConnection() connection {
	for _, role := range []string{pki.RoleDump, pki.RoleGuard, pki.RoleFollower} {
		if cert, has := c.enrolledFile(role + ".crt"); has {
			beside := func(name string) string { return filepath.Join(filepath.Dir(cert), name) }
			return connection{[]string{beside("watchers")}, beside("ca.crt"), cert, beside(role + ".key")}
		}
	}
	return connection{}
}

// withRenewedCertificate returns the machine's client file with the watcher's certificate in place of operator.crt, which "failoverd init"
// named there up to 0.4.0, and which nothing renews. A user who may not read the watcher's key keeps the operator's.
func (c *cli) withRenewedCertificate(file config.Client) config.Client {
	first, _ := c.enrolledFile("operator.crt")
	cert, has := c.enrolledFile("watcher.crt")
	key, _ := c.enrolledFile("watcher.key")
	if has && file.Cert == first {
		if _, _, err := pki.LoadTLS(file.CA, cert, key); err == nil {
			file.Cert, file.Key = cert, key
		}
	}
	return file
}

// watchersRepository opens a product's backups with the object store keys of the watcher whose configuration is at path. identity is the
// age key file for encrypted backups.
func (c *cli) watchersRepository(ctx context.Context, path, product, identity string) (*snapshot.Repository, error) {
	watcher, err := config.Load(path)
	if err != nil {
		return nil, usageError(err)
	}
	repository, err := dump.OpenRepository(ctx, config.Dump{Product: product, Encryption: config.Encryption{Identity: identity},
		Stores: []config.DumpStore{{Name: "store", URL: watcher.Store, S3: watcher.S3}}})
	if errors.Is(err, os.ErrPermission) {
		return nil, exitf(exitUsage, "%v", err).withHint("run the command with sudo")
	} else if err != nil {
		return nil, err
	}
	if address, err := snapshot.ReadAddress(ctx, repository.Stores[0].Store, product); err == nil && address.URL != watcher.Store {
		return nil, exitf(exitUsage, "the backups of %s are in %s, not in the watchers' store", product, address.URL).
			withHint("run the command on the dump server, or give --store with keys for that store")
	}
	fmt.Fprintln(c.err, "note: this is the watchers' store. The dump server also lists any further stores")
	return repository, nil
}
