package panel

import (
	"bufio"
	"context"
	"html"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/control"
	"github.com/failoverd/failoverd/internal/control/settings"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/internal/panel/login"
	"github.com/failoverd/failoverd/internal/test/apitest"
	"github.com/failoverd/failoverd/internal/test/memnet"
	"github.com/failoverd/failoverd/internal/topology"
)

// world is a panel over the real API, whose watcher has its journal in memory.
type world struct {
	t       *testing.T
	backend *apitest.Backend
	control *control.Service
	watcher *httptest.Server
	panel   *httptest.Server
	person  login.Person
	client  *api.Client
	// ahead is how far the clock of the panel is from the real one.
	ahead time.Duration
	// pages are the panel without anybody logged in.
	pages http.Handler
}

var admin = login.Person{Name: "ada", Role: journal.Admin, Way: "link"}

func newWorld(t *testing.T, products ...string) *world {
	t.Helper()
	b := apitest.New()
	for _, name := range products {
		b.AddShop(name)
	}
	service := apitest.NewService(b, apitest.Options{Now: b.Now, Activity: sampleActivity, Past: apitest.PastIn(t.TempDir())})
	service.Settings.Open = func(s topology.Server) (settings.Server, error) { return sampleVariables{seat: s.Seat}, nil }
	w := worldOf(t, apitest.NewHandler(b, apitest.Options{Now: b.Now, Control: service}))
	w.backend, w.control, w.ahead = b, service, time.Until(b.Now())
	return w
}

// sampleVariables is a server that can only be read. A slave has a smaller buffer pool than the others.
type sampleVariables struct {
	settings.Server
	seat topology.Seat
}

func (s sampleVariables) Settings(context.Context, bool) (map[string]variables.State, error) {
	pool := variables.State{Value: "4294967296", Source: "GLOBAL"}
	if s.seat == topology.Slave {
		pool = variables.State{Value: "2147483648", Source: "SERVER", Path: api.CopiedFile}
	}
	return map[string]variables.State{variables.BufferPool: pool,
		"max_connections": {Value: "2000", Source: "PERSISTED", Persisted: new("2000")},
		"sql_mode":        {Value: "ONLY_FULL_GROUP_BY,STRICT_TRANS_TABLES,NO_ZERO_DATE,NO_ENGINE_SUBSTITUTION", Source: "GLOBAL"}}, nil
}

// worldOf is a panel over any watcher.
func worldOf(t *testing.T, watcher http.Handler) *world {
	t.Helper()
	w := &world{t: t, person: admin, watcher: memnet.NewServer(t, watcher)}
	client, err := api.NewClient([]string{w.watcher.URL}, nil)
	require.NoError(t, err)
	client.RetryFor = 300 * time.Millisecond
	w.client, w.pages = client, New(Config{Client: client, ServedBy: "w1", Now: func() time.Time { return time.Now().Add(w.ahead) }})
	w.panel = memnet.NewServer(t, http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		w.pages.ServeHTTP(rw, r.WithContext(login.WithPerson(r.Context(), w.person)))
	}))
	t.Cleanup(func() {
		w.panel.CloseClientConnections()
		w.panel.Close()
		w.watcher.CloseClientConnections()
		w.watcher.Close()
		if memnet.HasFakeClock() {
			time.Sleep(leaderTimeout + anyWatcherTimeout) // a fetch outlasts the page that began it
			synctest.Wait()
		}
	})
	return w
}

// get returns a page and its status.
func (w *world) get(path string) (int, string) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, w.panel.URL+path, nil)
	require.NoError(w.t, err)
	answer, err := http.DefaultClient.Do(request)
	require.NoError(w.t, err)
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	require.NoError(w.t, err)
	return answer.StatusCode, string(body)
}

// page returns a page that is there.
func (w *world) page(path string) string {
	w.t.Helper()
	status, body := w.get(path)
	require.Equal(w.t, http.StatusOK, status, body)
	return body
}

// words are what a page says, without its tags and with single blanks.
func words(html string) string {
	var out strings.Builder
	inTag := false
	for _, r := range html {
		switch {
		case r == '<':
			inTag = true
		case r == '>' && inTag:
			inTag = false
			out.WriteByte(' ')
		case !inTag:
			out.WriteRune(r)
		}
	}
	return strings.Join(strings.Fields(out.String()), " ")
}

// change is one event that an open page gets.
type change struct{ name, id, html string }

// open opens a page and returns what it hears from then on.
func (w *world) open(path string, since string) <-chan change {
	w.t.Helper()
	match := regexp.MustCompile(`data-stream="([^"]+)"`).FindStringSubmatch(w.page(path))
	require.Len(w.t, match, 2, "the page is not live")
	request, err := http.NewRequestWithContext(w.t.Context(), http.MethodGet, w.panel.URL+html.UnescapeString(match[1]), nil)
	require.NoError(w.t, err)
	if since != "" {
		query := request.URL.Query()
		query.Set("since", since)
		request.URL.RawQuery = query.Encode()
	}
	answer, err := http.DefaultClient.Do(request)
	require.NoError(w.t, err)
	require.Equal(w.t, "text/event-stream", answer.Header.Get("Content-Type"))
	heard := make(chan change, 100)
	go func() {
		defer close(heard)
		defer answer.Body.Close()
		var c change
		for lines := bufio.NewScanner(answer.Body); lines.Scan(); {
			field, value, _ := strings.Cut(lines.Text(), ": ")
			switch field {
			case "event":
				c.name = value
			case "id":
				c.id = value
			case "data":
				c.html += value + "\n"
			case "":
				if c.name != "" && c.name != "beat" {
					heard <- c
				}
				c = change{}
			}
		}
	}()
	return heard
}

// until returns the first change that says this, and fails after a while.
func until(t *testing.T, heard <-chan change, says string) change {
	t.Helper()
	var all []string
	for late := time.After(time.Minute); ; {
		select {
		case c, ok := <-heard:
			require.True(t, ok, "the connection ended")
			if strings.Contains(words(c.html), says) {
				return c
			}
			all = append(all, c.name+" "+words(c.html))
		case <-late:
			t.Fatalf("nothing says %q: %q", says, all)
		}
	}
}
