package soak

import (
	"context"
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
	"github.com/failoverd/failoverd/internal/summary"
	"github.com/failoverd/failoverd/testenv"
)

// problemsEndWithin is how long a problem may outlast its cause. The dump service looks at its stores once a minute.
const problemsEndWithin = 90 * time.Second

// checkProblemsEnd finds the problems that stay although everything is mended. It acknowledges the past, as an operator would.
func (r *round) checkProblemsEnd(ctx context.Context) {
	err := testenv.Poll(ctx, problemsEndWithin, func(ctx context.Context) (stay error) {
		p, err := r.Status(ctx)
		if err != nil {
			return err
		}
		if len(p.Problems().Of(summary.Loss)) > 0 {
			return errors.Join(errors.New("a loss is listed after its acknowledgement"),
				r.command(ctx, "ack", r.Product, string(summary.Loss), "--reason", "soak"))
		}
		for _, problem := range p.Problems() {
			if problem.Kind != summary.ServersDiffer || !r.unlike {
				stay = errors.Join(stay, fmt.Errorf("%s: %s %s", problem.Kind, problem.Text, problem.Detail))
			}
		}
		return stay
	})
	if err != nil {
		r.findf("everything is mended, and a problem stays %v", err)
	}
}

// checkNobodyPaged finds the incidents that began in a round in which nothing was done.
func (r *round) checkNobodyPaged() {
	if slices.ContainsFunc(r.Script, func(s Step) bool { return s.Operation != "" }) {
		return
	}
	for _, n := range r.pager.since(r.began) {
		r.findf("nothing was done, and somebody was notified: %s: %s", n.Subject, n.Happened)
	}
}

// pager receives the watchers' notifications.
type pager struct {
	server *httptest.Server
	dir    string

	mu   sync.Mutex
	told []notify.Notice
}

// newPager also returns the line of watcher.yaml that leads to it.
func newPager() (p *pager, config string, err error) {
	p = &pager{}
	if p.dir, err = os.MkdirTemp("", "soak-pager-"); err != nil {
		return nil, "", err
	}
	p.server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var n notify.Notice
		if err := json.NewDecoder(r.Body).Decode(&n); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		p.told = append(p.told, n)
	}))
	url := filepath.Join(p.dir, "url")
	if err := os.WriteFile(url, []byte(p.server.URL), 0o600); err != nil {
		return nil, "", errors.Join(err, p.close())
	}
	return p, fmt.Sprintf("notify: [{name: pager, url: {file: %q}}]\n", url), nil
}

// since returns the notifications about incidents that began after t.
func (p *pager) since(t time.Time) []notify.Notice {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(p.told), func(n notify.Notice) bool { return n.Began.Before(t) })
}

func (p *pager) close() error {
	p.server.Close()
	return os.RemoveAll(p.dir)
}
