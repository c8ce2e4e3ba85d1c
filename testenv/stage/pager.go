package stage

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/failoverd/failoverd/internal/notify"
)

// Pager receives the watchers' notifications.
type Pager struct {
	server *httptest.Server
	dir    string

	mu   sync.Mutex
	told []notify.Notice
}

// NewPager also returns the line for Options.Watcher that leads to it.
func NewPager() (p *Pager, config string, err error) {
	p = &Pager{}
	p.dir, err = os.MkdirTemp("", "failoverd-pager-")
	if err != nil {
		return nil, "", err
	}
	p.server = httptest.NewServer(http.HandlerFunc(p.receive))
	url := filepath.Join(p.dir, "url")
	err = os.WriteFile(url, []byte(p.server.URL), 0o600)
	if err != nil {
		return nil, "", errors.Join(err, p.Close())
	}
	return p, fmt.Sprintf("notify: [{name: pager, url: {file: %q}}]\n", url), nil
}

func (p *Pager) receive(w http.ResponseWriter, r *http.Request) {
	var n notify.Notice
	err := json.NewDecoder(r.Body).Decode(&n)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.told = append(p.told, n)
}

// Since returns the notifications about incidents that began after t.
func (p *Pager) Since(t time.Time) []notify.Notice {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(p.told), func(n notify.Notice) bool { return n.Began.Before(t) })
}

// Close ends the receiver.
func (p *Pager) Close() error {
	p.server.Close()
	return os.RemoveAll(p.dir)
}
