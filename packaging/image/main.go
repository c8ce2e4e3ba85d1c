// Command image writes the container image of a follower as an OCI layout. It needs no Docker, registry or base image, and the same
// files and time give the same bytes.
//
//	go run ./packaging/image -version 1.2.3 -arch amd64 -time 1700000000 -program bin/failoverd -out DIR [LICENSE...]
package main

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

const (
	// user is a number, because Kubernetes verifies runAsNonRoot only for numbers.
	user        = 65532
	programPath = "usr/bin/failoverd"
	docDir      = "usr/share/doc/failoverd/"
	stateDir    = "var/lib/failoverd-follow/"
)

// release is what goes into the image.
type release struct {
	version, arch, program string
	licenses               []string
	time                   time.Time
}

func main() {
	var r release
	flag.StringVar(&r.version, "version", "", "the image's tag")
	flag.StringVar(&r.arch, "arch", "", "the program's GOARCH")
	flag.StringVar(&r.program, "program", "", "the static failoverd program for Linux")
	seconds, out := flag.Int64("time", 0, "the time of all files, in seconds since 1970"), flag.String("out", "", "the directory to write")
	flag.Parse()
	r.time, r.licenses = time.Unix(*seconds, 0).UTC(), flag.Args()
	if err := r.write(*out); err != nil {
		fmt.Fprintln(os.Stderr, "image:", err)
		os.Exit(1)
	}
}

func (r release) write(dir string) error {
	if r.version == "" || r.arch == "" || r.program == "" || dir == "" {
		return errors.New("give -version, -arch, -program and -out")
	}
	image, err := r.image()
	if err != nil {
		return err
	}
	written, err := layout.Write(dir, empty.Index)
	if err != nil {
		return err
	}
	names := map[string]string{"org.opencontainers.image.ref.name": r.version, "io.containerd.image.name": r.name()}
	if err := written.AppendImage(image, layout.WithAnnotations(names),
		layout.WithPlatform(v1.Platform{OS: "linux", Architecture: r.arch})); err != nil {
		return err
	}
	return r.writeDockerManifest(dir, image)
}

// name is under localhost, so that a runtime that lacks the image pulls no stranger's.
func (r release) name() string { return "localhost/failoverd:" + r.version }

func (r release) image() (v1.Image, error) {
	files, err := r.files()
	if err != nil {
		return nil, err
	}
	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(files)), nil },
		tarball.WithMediaType(types.OCILayer), tarball.WithCompressedCaching)
	if err != nil {
		return nil, err
	}
	created := v1.Time{Time: r.time}
	base, err := mutate.ConfigFile(mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON),
		&v1.ConfigFile{OS: "linux", Architecture: r.arch, Created: created, RootFS: v1.RootFS{Type: "layers"}, Config: v1.Config{
			User: fmt.Sprintf("%d:%[1]d", user), Entrypoint: []string{"/" + programPath}, Cmd: []string{"follow"}, Env: []string{"PATH=/usr/bin"},
			Labels: map[string]string{"org.opencontainers.image.version": r.version, "org.opencontainers.image.licenses": "Apache-2.0",
				"org.opencontainers.image.source": "https://github.com/failoverd/failoverd"}}})
	if err != nil {
		return nil, err
	}
	return mutate.Append(base, mutate.Addendum{Layer: layer, History: v1.History{Created: created, CreatedBy: "make release"}})
}

// files returns the only layer, as a tar file.
func (r release) files() ([]byte, error) {
	var out bytes.Buffer
	var failures []error
	archive := tar.NewWriter(&out)
	add := func(h tar.Header, content []byte) {
		h.Size, h.ModTime = int64(len(content)), r.time
		failures = append(failures, archive.WriteHeader(&h))
		_, err := archive.Write(content)
		failures = append(failures, err)
	}
	addFile := func(name string, mode int64, from string) {
		content, err := os.ReadFile(from)
		failures = append(failures, err)
		add(tar.Header{Typeflag: tar.TypeReg, Name: name, Mode: mode}, content)
	}
	for _, dir := range []string{"usr/", "usr/bin/", "usr/share/", "usr/share/doc/", docDir, "var/", "var/lib/"} {
		add(tar.Header{Typeflag: tar.TypeDir, Name: dir, Mode: 0o755}, nil)
	}
	// A new volume inherits this owner. Group 0 is for platforms that choose the user themselves.
	add(tar.Header{Typeflag: tar.TypeDir, Name: stateDir, Mode: 0o770, Uid: user}, nil)
	addFile(programPath, 0o755, r.program)
	for _, file := range r.licenses {
		addFile(docDir+filepath.Base(file), 0o644, file)
	}
	err := errors.Join(append(failures, archive.Close())...)
	return out.Bytes(), err
}

// writeDockerManifest adds the file without which "docker load" reads an OCI layout only into containerd's store.
func (r release) writeDockerManifest(dir string, image v1.Image) error {
	manifest, err := image.Manifest()
	if err != nil {
		return err
	}
	blob := func(d v1.Descriptor) string { return path.Join("blobs", d.Digest.Algorithm, d.Digest.Hex) }
	text, err := json.Marshal(tarball.Manifest{{Config: blob(manifest.Config), RepoTags: []string{r.name()},
		Layers: []string{blob(manifest.Layers[0])}}})
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "manifest.json"), text, 0o644)
}
