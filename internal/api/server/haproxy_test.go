package server_test

import (
	"bytes"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/test/apitest"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/freeport"
)

// haproxyOfTheManual runs an example of docs/load-balancers.md with other addresses.
func haproxyOfTheManual(t *testing.T, heading string, addresses ...string) {
	t.Helper()
	tools, err := testenv.FindTools(t.Context(), "haproxy", func(s string) { t.Log(s) }, "haproxy")
	if err != nil {
		t.Skipf("no haproxy here: %v", err)
	}
	program, err := tools.Path("haproxy")
	require.NoError(t, err)
	page, err := os.ReadFile("../../../docs/load-balancers.md")
	require.NoError(t, err)
	_, section, found := strings.Cut(string(page), "\n## "+heading+"\n")
	require.True(t, found)
	text := strings.NewReplacer(addresses...).Replace(strings.Split(section, "```")[1])
	path := filepath.Join(t.TempDir(), "haproxy.cfg")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	cmd := exec.CommandContext(t.Context(), program, "-db", "-f", path)
	var said bytes.Buffer
	cmd.Env, cmd.Stdout, cmd.Stderr = tools.Env, &said, &said
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		if t.Failed() {
			t.Log(text, said.String())
		}
	})
}

func port(address string) string { return address[strings.LastIndex(address, ":")+1:] }

// sayName is a database server that tells its name and hangs up.
func sayName(t *testing.T, name string) (address string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			_, _ = io.WriteString(conn, name)
			conn.Close()
		}
	}()
	return l.Addr().String()
}

// reached is the name of the server that a client of the load balancer gets to, empty when there is none.
func reached(address string) string {
	conn, err := net.DialTimeout("tcp", address, time.Second)
	if err != nil {
		return ""
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(time.Second))
	name, _ := io.ReadAll(conn)
	return string(name)
}

// threeWatchers are the plain listeners of a leader and of two that ask it.
func threeWatchers(t *testing.T) (leader *apitest.Backend, api string, plain []string) {
	t.Helper()
	leader = shop(t)
	leader.Settles, leader.Runs = true, true
	first, whole := checks(t, leader)
	plain = append(plain, strings.TrimPrefix(first, "http://"))
	for _, name := range []string{"w2", "w3"} {
		other := shop(t)
		other.Self, other.LeaderAPI = name, whole
		address, _ := checks(t, other)
		plain = append(plain, strings.TrimPrefix(address, "http://"))
	}
	return leader, whole, plain
}

func TestHAProxyRoutesToCurrentWritableMaster(t *testing.T) {
	if testing.Short() {
		t.Skip("needs haproxy")
	}
	leader, whole, watchers := threeWatchers(t)
	db1, db2, db3 := sayName(t, "db1"), sayName(t, "db2"), sayName(t, "db3")
	checksAt, write, read := freeport.Address(t), freeport.Address(t), freeport.Address(t)
	haproxyOfTheManual(t, "HAProxy with health checks", "127.0.0.1:7482", checksAt, "port 7482", "port "+port(checksAt),
		"127.0.0.1:3306", write, "127.0.0.1:3307", read,
		// the leader itself is not asked
		"w1.example.net:7482", "127.0.0.1:1", "w2.example.net:7482", watchers[1], "w3.example.net:7482", watchers[2],
		"10.0.0.21:3306", db1, "10.0.1.21:3306", db2, "10.0.2.21:3306", db3)
	leads := func(address, name string) func() bool { return func() bool { return reached(address) == name } }
	require.Eventually(t, leads(write, "db1"), 15*time.Second, 50*time.Millisecond)
	into[api.PlanReply](t, "POST", whole+"/v1/products/shop/switchover", "{}")
	require.Eventually(t, leads(write, "db2"), 15*time.Second, 50*time.Millisecond)
	seen := map[string]bool{}
	require.Eventually(t, func() bool { seen[reached(read)] = true; return seen["db1"] && seen["db3"] }, 15*time.Second,
		50*time.Millisecond, "%v", seen)
	leader.Lose()
	assert.Eventually(t, leads(write, ""), 15*time.Second, 50*time.Millisecond)
}

func TestHAProxyRelaysAWSTargetGroupHealthCheck(t *testing.T) {
	if testing.Short() {
		t.Skip("needs haproxy")
	}
	_, _, watchers := threeWatchers(t)
	at := freeport.Address(t)
	haproxyOfTheManual(t, "A target group of AWS", ":7483", at, "w1.example.net:7482", watchers[0], "w2.example.net:7482",
		watchers[1], "w3.example.net:7482", watchers[2])
	status := func(path string) int {
		response, err := http.Get("http://" + at + path)
		if err != nil {
			return 0
		}
		defer response.Body.Close()
		return response.StatusCode
	}
	require.Eventually(t, func() bool { return status("/writer") == http.StatusOK }, 15*time.Second, 50*time.Millisecond)
	assert.Equal(t, http.StatusServiceUnavailable, status("/reader?lag=5s"))
	assert.Equal(t, http.StatusBadRequest, status("/reader?leg=5s"), "the parameters arrive")
}
