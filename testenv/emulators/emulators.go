// Package emulators runs Azurite and fake-gcs-server for tests. The first needs Node.js and npm. The package must not be imported by the
// product.
package emulators

import (
	"encoding/base64"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/object/azure"
	"github.com/failoverd/failoverd/testenv"
)

// Emulator has one empty bucket, in memory, and ends with the test.
type Emulator struct {
	Addr string
	// Variable is NAME=VALUE for a client's environment.
	Variable string
	pattern  string
}

// URL names a prefix of the bucket.
func (e Emulator) URL(prefix string) string {
	return strings.NewReplacer("PREFIX", prefix, "ADDR", e.Addr).Replace(e.pattern)
}

// Start starts an emulator at a free port of host, an address of this machine.
type Start func(t testing.TB, host string) Emulator

// Azure starts Azurite, which checks signatures and the API's version.
func Azure(t testing.TB, host string) Emulator {
	const version = "3.38.0"
	dir, err := testenv.Cached(t.Context(), "azurite-"+version, func() {}, func(dir string) error {
		npm := exec.CommandContext(t.Context(), "npm", "install", "--ignore-scripts", "--no-audit", "--prefix", dir, "azurite@"+version)
		npm.Stderr = t.Output()
		return npm.Run()
	})
	require.NoError(t, err)
	key := base64.StdEncoding.EncodeToString([]byte("the key of a test's storage account"))
	addr := serve(t, host, "AZURITE_ACCOUNTS=site:"+key, filepath.Join(dir, "node_modules/.bin/azurite-blob"), "--silent",
		"--inMemoryPersistence", "--disableTelemetry", "--blobHost", host, "--blobPort")
	shared, err := container.NewSharedKeyCredential("site", key)
	require.NoError(t, err)
	options := &container.ClientOptions{PerCallPolicies: []policy.Policy{azure.WithAPIVersion{}}}
	client, err := container.NewClientWithSharedKeyCredential("http://"+addr+"/site/failoverd", shared, options)
	require.NoError(t, err)
	_, err = client.Create(t.Context(), nil)
	require.NoError(t, err)
	return Emulator{addr, "AZURE_STORAGE_KEY=" + key, "azblob://failoverd/PREFIX?account=site&endpoint=http://ADDR/site"}
}

// Google starts fake-gcs-server, which asks for no credentials.
func Google(t testing.TB, host string) Emulator {
	path, err := testenv.GoProgram(t.Context(), "github.com/fsouza/fake-gcs-server", "v1.56.1", nil)
	require.NoError(t, err)
	addr := serve(t, host, path, "-scheme", "http", "-backend", "memory", "-log-level", "error", "-data", t.TempDir(), "-host", host, "-port")
	answer, err := http.Post("http://"+addr+"/storage/v1/b", "application/json", strings.NewReader(`{"name": "failoverd"}`))
	require.NoError(t, err)
	defer answer.Body.Close()
	require.Equal(t, http.StatusOK, answer.StatusCode)
	return Emulator{addr, "STORAGE_EMULATOR_HOST=" + addr, "gs://failoverd/PREFIX?endpoint=http://ADDR"}
}

// serve runs a command, with a free port as its last argument, and returns when it listens.
func serve(t testing.TB, host string, command ...string) (addr string) {
	listener, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
	require.NoError(t, err)
	addr = listener.Addr().String()
	require.NoError(t, listener.Close())
	_, port, _ := net.SplitHostPort(addr)
	program, err := testenv.StartProgram("emulator", filepath.Join(t.TempDir(), "log"), "/usr/bin/env", append(command, port)...)
	require.NoError(t, err)
	t.Cleanup(program.Kill)
	if !assert.Eventually(t, func() bool {
		conn, err := net.Dial("tcp", addr)
		return err == nil && conn.Close() == nil
	}, time.Minute, 50*time.Millisecond) {
		t.Fatal(program.Output())
	}
	return addr
}
