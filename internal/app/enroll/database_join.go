package enroll

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/app"
	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/pki"
)

const (
	// joinPollEvery is how often the leader is asked for the joining server's progress.
	joinPollEvery = 300 * time.Millisecond
	// refusalTimeout is how long a refused join is retried. Most causes are temporary, such as a server that was not probed yet.
	refusalTimeout = 20 * time.Second
)

// checkRootLogin verifies that root can still log in. A clone overwrites the accounts with the master's, and restoring this host's own root
// login afterwards may have failed.
func (d *database) checkRootLogin(ctx context.Context) error {
	if _, err := d.mysql.Facts(ctx); err != nil {
		return refusef("the server is in rotation, but root can no longer log in, so every stop would be a kill: %v", err).
			WithHelp("root has the master's password now: write it into the section [client] of ~root/.my.cnf")
	}
	return nil
}

// join asks the leader to add the server to its product, and polls until the server is admitted.
func (d *database) join(ctx context.Context) error {
	c, err := newAPIClient(pki.RoleGuard)
	if err != nil {
		return err
	}
	socket := d.facts.Variables["socket"]
	if !filepath.IsAbs(socket) {
		socket = d.inDataDir(socket)
	}
	pin, _ := app.PinAtSocket(ctx, socket) // without it the watchers pin what they see first
	text, err := awaitAdmission(ctx, d.console, d.Wait, func() (api.Admission, error) {
		return c.EnrollServer(ctx, api.EnrollServerRequest{Port: d.facts.Port(), Empty: d.joinMode == emptyServer, Policy: d.policy,
			Settings: d.variables, Site: d.site, Pin: pin})
	})
	if err != nil {
		return err
	}
	d.outcome = append(d.outcome, text+".")
	return d.checkRootLogin(ctx)
}

// idleWait ends a wait in which nothing has moved for too long.
type idleWait struct {
	limit time.Duration
	since time.Time
	seen  map[string]bool // a clone that fails and starts over makes no progress
}

// isOver takes note of how far the work is, and reports whether to give up.
func (w *idleWait) isOver(progress string) bool {
	if w.seen == nil || len(w.seen) > 10_000 {
		w.seen = map[string]bool{}
	}
	if !w.seen[progress] {
		w.seen[progress], w.since = true, time.Now()
	}
	return time.Since(w.since) >= w.limit
}

// awaitAdmission repeats ask until the leader has admitted the server, and returns the leader's words for that.
func awaitAdmission(ctx context.Context, console Console, wait time.Duration, ask func() (api.Admission, error)) (string, error) {
	var refusedSince time.Time
	for idle := (idleWait{limit: wait}); retry.Sleep(ctx, joinPollEvery); {
		now, err := ask()
		refusal, refused := errors.AsType[*api.Error](err)
		switch {
		case api.IsRetryable(err):
			now.Text = err.Error()
		case refused && refusal.Code != api.Forbidden && refusal.Code != api.BadRequest:
			if refusedSince = cmp.Or(refusedSince, time.Now()); time.Since(refusedSince) > refusalTimeout {
				return "", err
			}
			now.Text = err.Error()
		case err != nil:
			return "", err
		case now.State == api.Admitted:
			return now.Text, nil
		case now.State == api.AdmissionBlocked:
			return "", refusef("%s", now.Text).WithHelp("%s", now.Help)
		default:
			refusedSince = time.Time{}
		}
		if idle.isOver(now.Progress) {
			return "", api.Errorf(api.UnknownOutcome, "not finished after %s without progress: %s", wait, now.Text)
		}
		console.Waits(now.Text)
	}
	return "", ctx.Err()
}
