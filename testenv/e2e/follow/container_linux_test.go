package follow

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/stage"
)

func output(t *testing.T, env []string, name string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Env = append(os.Environ(), env...)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	return string(out)
}

// bundle is the image as umoci has unpacked it.
type bundle struct {
	root    string
	Process struct {
		User      struct{ UID, GID int }
		Args, Env []string
	}
}

// unpackImage builds the image twice, and unpacks it.
func unpackImage(t *testing.T) (b bundle) {
	dir := t.TempDir()
	for _, out := range []string{"one", "other"} {
		output(t, nil, "go", "run", "../../../packaging/image", "-version", "1.2.3", "-arch", runtime.GOARCH, "-time", "1700000000",
			"-program", e2e.Program(t), "-out", filepath.Join(dir, out))
	}
	output(t, nil, "diff", "-r", dir+"/one", dir+"/other")
	umoci, err := exec.LookPath("umoci")
	var tools testenv.Tools
	if err != nil {
		tools = e2e.Must(testenv.FindTools(t.Context(), "umoci", func(s string) { t.Log(s) }, "umoci"))
		umoci = e2e.Must(tools.Path("umoci"))
	}
	output(t, tools.Env, umoci, "unpack", "--image", dir+"/one:1.2.3", dir+"/bundle")
	require.NoError(t, json.Unmarshal(e2e.Must(os.ReadFile(dir+"/bundle/config.json")), &b))
	b.root = dir + "/bundle/rootfs"
	return b
}

// run does what a runtime does: the image's user runs its command in its root, which is read-only but for the volume, if there is one.
func (b bundle) run(t *testing.T, volume string, env ...string) *proxied {
	const script = `root=$1 volume=$2 user=$3 && shift 3 && mount --bind "$root" "$root" && mount -o remount,bind,ro "$root" &&
		{ [ -z "$volume" ] || mount --bind "$volume" "$root/var/lib/failoverd-follow"; } &&
		exec chroot --userspec="$user" --groups= "$root" "$@"`
	return startWithToken(t, env, "unshare", slices.Concat([]string{"--mount", "sh", "-c", script, "sh", b.root, volume,
		fmt.Sprintf("%d:%d", b.Process.User.UID, b.Process.User.GID)}, b.Process.Args)...)
}

// startWithToken starts a follower that has only environment variables, with a proxy at a free port.
func startWithToken(t *testing.T, env []string, path string, args ...string) *proxied {
	l := e2e.Must(net.Listen("tcp", "127.0.0.1:0"))
	p := &proxied{t: t, addr: l.Addr().String()}
	require.NoError(t, l.Close())
	p.follower = testenv.NewProgram("follower", filepath.Join(t.TempDir(), "log"), path, args...)
	p.follower.Become(path, append(env, "FAILOVERD_PROXY="+p.addr)...)
	require.NoError(t, p.follower.Start())
	t.Cleanup(func() {
		if p.follower.Kill(); t.Failed() {
			t.Log(p.follower.Output())
		}
	})
	p.pool = p.open("")
	return p
}

func (p *proxied) awaitWrite() {
	p.t.Helper()
	require.Eventually(p.t, func() bool {
		_, err := transaction(p.t.Context(), p.pool)
		return err == nil
	}, e2e.Timeout, 50*time.Millisecond)
}

// stageWithToken returns a deployment without web servers, and a token for many of them.
func stageWithToken(t *testing.T) (*stage.Stage, api.Token) {
	s := e2e.NewStage(t, stage.Options{Webs: -1, Issuer: true})
	require.NoError(t, s.Master(t.Context()).Exec(t.Context(), "CREATE TABLE shop.proxied (id INT PRIMARY KEY AUTO_INCREMENT, server INT)"))
	var text string
	require.Eventually(t, func() bool { // the leader must have heard of each watcher
		code, out, _ := e2e.Command(t, s, "token", "create", "--role", "web", "--product", "shop", "--many")
		text = out
		return code == e2e.ExitDone
	}, e2e.Timeout, time.Second)
	return s, e2e.Must(api.ParseToken(text))
}

func awaitFollowers(t *testing.T, s *stage.Stage, n int) {
	t.Helper()
	require.Eventually(t, func() bool {
		all, err := s.Client.Followers(t.Context(), "")
		return err == nil && len(all.Followers) == n
	}, e2e.Timeout, 100*time.Millisecond)
}

// switchOver returns the notes of the switchover's steps.
func switchOver(t *testing.T, s *stage.Stage, flags ...string) (notes string) {
	t.Helper()
	e2e.AwaitHealthy(t, s)
	e2e.Succeed(t, s, append([]string{"switchover", "shop", "--yes"}, flags...)...)
	promotions := e2e.Must(s.Promotions(t.Context()))
	last := promotions[len(promotions)-1]
	for _, note := range last.Phases {
		notes += note.Text + "\n"
	}
	t.Logf("the switchover took %d ms", last.Ms)
	return notes
}

func TestImageRunsUnprivilegedAndCarriesAClientThroughASwitchover(t *testing.T) {
	testenv.Long(t)
	if os.Geteuid() != 0 {
		t.Skip("only root can mount the image")
	}
	image := unpackImage(t)
	require.NotZero(t, image.Process.User.UID)
	s, token := stageWithToken(t)
	volume, env := t.TempDir(), "FAILOVERD_TOKEN="+token.Text()
	require.NoError(t, os.Chown(volume, image.Process.User.UID, 0))
	bare, kept := image.run(t, "", env), image.run(t, volume, env)
	bare.awaitWrite()
	kept.awaitWrite()
	assert.Contains(t, bare.follower.Output(), "read-only file system")
	assert.Regexp(t, fmt.Sprintf(`(?s)\nUid:(\t%d){4}\n.*\nCapEff:\t0+\n`, image.Process.User.UID),
		string(e2e.Must(os.ReadFile(fmt.Sprintf("/proc/%d/status", bare.follower.PID())))))
	awaitFollowers(t, s, 2)

	before := bare.write(bare.pool)
	switchOver(t, s, "--wait-followers", "100%")
	var master int
	require.NoError(t, s.Master(t.Context()).DB().QueryRowContext(t.Context(), "SELECT @@server_id").Scan(&master))
	require.NotContains(t, before, master)
	assert.Equal(t, map[int]int{master: clients}, bare.write(bare.pool))

	require.NoError(t, kept.follower.Stop(e2e.Timeout))
	for _, w := range s.Watchers {
		w.Kill()
	}
	require.NoError(t, kept.follower.Start())
	kept.awaitWrite()
	assert.Contains(t, kept.follower.Output(), "the last known config is used")
	for _, w := range s.Watchers {
		require.NoError(t, w.Start())
	}
	awaitFollowers(t, s, 2)

	e2e.Succeed(t, s, "token", "revoke", token.ID())
	for _, p := range []*proxied{bare, kept} {
		require.Eventually(t, func() bool { return !p.follower.Running() }, e2e.Timeout, 50*time.Millisecond)
		assert.Contains(t, p.follower.Output(), "failoverd: token "+token.ID()+" was revoked")
		assert.NotContains(t, p.follower.Output(), token.Secret)
	}
	t.Log(kept.follower.Output())
	for _, w := range s.Watchers {
		assert.NotContains(t, w.Output(), token.Secret)
	}
}

func TestTwentyFollowersOfOneTokenVanishAndHoldNoSwitchoverUp(t *testing.T) {
	testenv.Long(t)
	s, token := stageWithToken(t)
	start := func() *proxied {
		p := startWithToken(t, []string{"FAILOVERD_TOKEN=" + token.Text(), "FAILOVERD_STATE=" + t.TempDir()}, e2e.Program(t), "follow")
		p.awaitWrite()
		return p
	}
	start()
	awaitFollowers(t, s, 1)
	switchOver(t, s)
	hosts := len(e2e.Must(s.Client.Hosts(t.Context())))
	var twenty []*proxied
	for range 20 {
		twenty = append(twenty, start())
	}
	awaitFollowers(t, s, 21)
	names := map[string]bool{}
	for _, f := range e2e.Must(s.Client.Followers(t.Context(), "")).Followers {
		names[f.Name] = true
	}
	assert.Len(t, names, 21)
	for _, p := range twenty {
		p.follower.Kill()
	}
	awaitFollowers(t, s, 1)
	assert.Contains(t, switchOver(t, s, "--wait-followers", "100%"), " of 1 web servers")
	assert.Len(t, e2e.Must(s.Client.Hosts(t.Context())), hosts)
	status := e2e.Must(s.Client.Status(t.Context(), false))
	assert.Empty(t, status.Expiring)
	assert.False(t, strings.Contains(fmt.Sprint(status.Problems), "web"), "%+v", status.Problems)
}
