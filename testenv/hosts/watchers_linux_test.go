package hosts

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/summary"
)

// installHook puts a hook's program on a host.
const installHook = `printf '#!/bin/sh\necho $FAILOVERD_KIND >>/var/lib/failoverd/hooked\n' >/usr/local/bin/warm
chmod 755 /usr/local/bin/warm`

// replaceWatchers puts new machines in the place of all three watchers. Then the master dies: a receiver of the journal and one of the
// first watchers' files are paged, and the hook runs.
func replaceWatchers(t *trial) {
	t.setUpAsThePageSays()
	t.beginWrites()
	pager, awaitPage := t.startPager()
	watchers := t.site.Hosts[:3]
	t.run(t.db(1), "echo "+pager+"/stored/hunter2 | failoverd notify add oncall --url-file -")
	for i, h := range watchers {
		t.run(h, installHook+"; echo "+pager+`/filed/hunter2 >/etc/chat-url; chmod 644 /etc/chat-url
cat >>/etc/failoverd/watcher.yaml <<END
notify: [{name: chat, url: {file: /etc/chat-url}}]
hooks: [{name: warm, moment: after, command: [/usr/local/bin/warm]}]
END
systemctl restart failoverd-watcher`)
		if i == 0 {
			t.awaitDiffering("db2", "db3")
			said, err := t.try(t.desk(), "failoverd notify test")
			assert.Error(t, err)
			assert.Contains(t, said, "chat gets nothing while db2 or db3 leads")
		}
		t.awaitHealthy()
	}
	t.awaitDiffering()

	for i, h := range slices.Backward(watchers) {
		if t.master() == h {
			t.switchover()
		}
		require.NoError(t, h.PowerOff(t.Context()))
		t.newMachine(h)
		token := tokenText.FindString(t.run(watchers[(i+1)%3], "failoverd token create --yes --replace "+h.Name))
		said, err := t.try(h, "failoverd enroll --yes "+token)
		require.Error(t, err)
		assert.Contains(t, oneLine(said), "the hook warm runs /usr/local/bin/warm, which is missing on this host")
		t.run(h, "test ! -e /etc/failoverd/ca.crt -a ! -e /var/lib/failoverd-enroll")
		said = t.run(h, installHook+"; failoverd enroll --yes "+token)
		t.Log(said)
		assert.NotContains(t, said, "Add the same here")
		assert.Equal(t, "640 root failoverd", t.run(h, "stat -c '%a %U %G' /etc/failoverd/settings/*"))
		t.awaitHealthy()
	}
	t.assertWhole()
	t.awaitDiffering()
	t.Log(t.run(t.desk(), "failoverd notify ls; failoverd notify test"))

	t.signalMaster("KILL")
	awaitPage("/stored/", `"kind":"failover"`, `"action":"resolve"`)
	awaitPage("/filed/", `"kind":"failover"`, `"action":"resolve"`)
	t.await("the hook", func() error {
		var err error
		for _, h := range watchers {
			if _, err = t.try(h, "grep -x failover /var/lib/failoverd/hooked"); err == nil {
				break
			}
		}
		return err
	})
	for _, h := range watchers {
		assert.NotContains(t, t.run(h, "journalctl -u failoverd-watcher; failoverd history -o json; cat /etc/failoverd/*.yaml"), "hunter2")
		assert.Equal(t, "700", t.run(h, "stat -c %a /var/lib/failoverd"))
	}
}

// serve returns the URL of a web server that the hosts reach.
func (t *trial) serve(handler http.HandlerFunc) (url string) {
	listener, err := net.Listen("tcp", net.JoinHostPort(t.site.Subnet.Machine(), "0"))
	require.NoError(t, err)
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: handler}}
	server.Start()
	t.Cleanup(server.Close)
	return server.URL
}

// startPager returns the URL of a receiver that the hosts reach, and a function that waits for a request with all of some texts.
func (t *trial) startPager() (url string, await func(texts ...string)) {
	var mu sync.Mutex
	var got []string
	url = t.serve(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		mu.Lock()
		defer mu.Unlock()
		got = append(got, r.URL.Path+" "+string(body))
	})
	return url, func(texts ...string) {
		t.await("a page", func() error {
			mu.Lock()
			defer mu.Unlock()
			for _, request := range got {
				if !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(request, text) }) {
					return nil
				}
			}
			return fmt.Errorf("none with %q among %q", texts, got)
		})
	}
}

// awaitDiffering waits until these watchers, and no others, are said to differ.
func (t *trial) awaitDiffering(names ...string) {
	t.awaitAt(t.desk(), fmt.Sprint("the differing watchers ", names), func(p api.Product) bool {
		var named []string
		for _, problem := range p.Problems().Of(summary.WatchersDiffer) {
			named = append(named, problem.Subject)
		}
		slices.Sort(named)
		return slices.Equal(named, names)
	})
}
