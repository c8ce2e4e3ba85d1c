package follow

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/failoverd/failoverd/internal/host/config"
)

// fileAccess says whether the follower reads or writes a configured path.
type fileAccess int

const (
	read fileAccess = iota
	written
	// readIfManual is for the file of a systemd credential, which is read only in a manual run.
	readIfManual
)

// relativePath is a relative path in follow.yaml. Its base is the directory of that file. Earlier releases used the working directory, so
// a config written for them is recognized by which files exist.
type relativePath struct {
	place string  // its YAML path, for warnings
	value *string // the Config field that has the path
	use   fileAccess
	// here is true if the path exists in the working directory, and beside if it exists in the directory of follow.yaml.
	here, beside bool
	// parentOnlyHere is true if the path's parent directory exists only under the working directory.
	parentOnlyHere bool
}

// resolvePaths makes all file paths absolute, normally against dir, the directory of follow.yaml. It returns a warning for each path that
// it resolves against the working directory instead.
func (c *Config) resolvePaths(dir string) (warnings []validationError) {
	if sameFile(".", dir) {
		return nil
	}
	paths := c.relativePaths()
	var found baseDirHints
	for i := range paths {
		paths[i].checkExistence(dir)
		found.add(paths[i])
	}
	for _, p := range paths {
		beside := filepath.Join(dir, *p.value)
		if !p.usesWorkingDir(found) {
			*p.value = beside
		} else if here, err := filepath.Abs(*p.value); err == nil && !sameFile(here, beside) {
			warnings = append(warnings, validationError{p.place, fmt.Sprintf("%q is taken from the working directory, as in earlier releases, "+
				"not from the directory of this file: write %s, or %s if you mean that", *p.value, here, beside)})
			*p.value = here
		}
	}
	return warnings
}

// checkExistence records whether the path exists in the working directory, and in dir, the directory of follow.yaml.
func (p *relativePath) checkExistence(dir string) {
	p.here, p.beside = exists(*p.value), exists(filepath.Join(dir, *p.value))
	parent := filepath.Dir(*p.value)
	p.parentOnlyHere = p.use == written && exists(parent) && !exists(filepath.Join(dir, parent))
}

// baseDirHints records where the relative paths of follow.yaml exist: in the working directory ("here") or next to that file ("beside").
// This shows which of the two base directories its author meant.
type baseDirHints struct{ inputOnlyBeside, inputHere, outputHere bool }

// add records where p exists. A path that the follower reads counts as input, and one that it writes as output.
func (e *baseDirHints) add(p relativePath) {
	e.inputOnlyBeside = e.inputOnlyBeside || p.use == read && p.beside && !p.here
	e.inputHere = e.inputHere || p.use == read && p.here
	e.outputHere = e.outputHere || p.use == written && (p.here || p.parentOnlyHere)
}

// usesWorkingDir reports whether the path is to be resolved against the working directory, as in earlier releases. found says where all the
// relative paths of follow.yaml exist.
func (p relativePath) usesWorkingDir(found baseDirHints) bool {
	switch {
	case p.use != written && !(p.here && p.beside):
		return p.here
	case found.inputOnlyBeside: // no earlier release could run with this file
		return false
	case p.here || found.inputHere:
		return true
	}
	return !p.beside && found.outputHere
}

// relativePaths returns the paths that earlier releases resolved against the working directory. It saves the original text of those that
// are also names: the state file and the watchers identify the follower and its targets by them.
func (c *Config) relativePaths() (paths []relativePath) {
	add := func(place string, value *string, use fileAccess) (relative bool) {
		if relative = *value != "" && !filepath.IsAbs(*value); relative {
			paths = append(paths, relativePath{place: place, value: value, use: use})
		}
		return relative
	}
	addSecret := func(place string, s *config.Secret) {
		for _, path := range s.Paths() {
			if path == &s.File {
				add(place, path, read)
			} else {
				add(place, path, readIfManual)
			}
		}
	}
	for i := range c.PublicKeys {
		add(fmt.Sprintf("$.publicKeys[%d]", i), &c.PublicKeys[i], read)
	}
	addSecret("$.token", &c.Token)
	add("$.tls.ca", &c.TLS.CA, read)
	add("$.tls.cert", &c.TLS.Cert, read)
	add("$.tls.key", &c.TLS.Key, read)
	if add("$.cacheDir", &c.CacheDir, written) {
		c.cacheDirName = c.CacheDir
	}
	for i := range c.Stores {
		addSecret(fmt.Sprintf("$.stores[%d].s3.accessKey", i), &c.Stores[i].S3.AccessKey)
		addSecret(fmt.Sprintf("$.stores[%d].s3.secretKey", i), &c.Stores[i].S3.SecretKey)
	}
	for i := range c.Targets {
		t, at := &c.Targets[i], fmt.Sprintf("$.targets[%d]", i)
		add(at+".template", &t.Template, read)
		if add(at+".path", &t.Path, written) {
			t.pathName = t.Path
		}
		if t.Consul != nil {
			add(at+".consul.ca", &t.Consul.CA, read)
			addSecret(at+".consul.token", &t.Consul.Token)
		}
		if t.ProxySQL != nil {
			addSecret(at+".proxysql.password", &t.ProxySQL.Password)
		}
		if t.DNS != nil {
			addSecret(at+".dns.key.secret", &t.DNS.Key.Secret)
		}
	}
	return paths
}

// resolveAddresses makes the paths of sockets and of files with addresses absolute, against dir. Earlier releases refused relative ones.
func (c *Config) resolveAddresses(dir string) {
	config.ResolveAddresses(dir, c.Endpoints)
	config.ResolveAddresses(dir, c.Listen)
	for i := range c.Proxies {
		p := &c.Proxies[i]
		p.Writer, p.Readers = config.ResolveAddress(dir, p.Writer), config.ResolveAddress(dir, p.Readers)
	}
	for _, t := range c.Targets {
		if t.HAProxy != nil {
			t.HAProxy.Socket = config.ResolveAddress(dir, t.HAProxy.Socket)
		}
		if t.ProxySQL != nil {
			t.ProxySQL.Admin = config.ResolveAddress(dir, t.ProxySQL.Admin)
		}
	}
}

// exists reports whether path exists. A path that cannot be accessed counts as missing.
func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func sameFile(a, b string) bool {
	first, firstErr := os.Stat(a)
	second, secondErr := os.Stat(b)
	return firstErr == nil && secondErr == nil && os.SameFile(first, second)
}
