package dump

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/app"
	"github.com/failoverd/failoverd/internal/backup"
	"github.com/failoverd/failoverd/internal/backup/wire"
	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/pki"
)

// newWatcherClient returns an API client that does not retry. It returns nil if the configuration names no watchers.
func newWatcherClient(cfg config.Dump) (*api.Client, error) {
	if len(cfg.Watchers.Endpoints) == 0 {
		return nil, nil
	}
	_, clientTLS, err := pki.LoadTLS(cfg.Watchers.TLS.CA, cfg.Watchers.TLS.Cert, cfg.Watchers.TLS.Key)
	if err != nil {
		return nil, err
	}
	client, err := api.NewClient(cfg.Watchers.Endpoints, clientTLS)
	if err != nil {
		return nil, &app.ConfigError{Err: err}
	}
	client.RetryFor = 0
	return client, nil
}

// newPins returns the pins of the configuration's watchers.
func newPins(cfg config.Dump) *app.Pins {
	return &app.Pins{Ask: app.AskWatchers(func() (*api.Client, error) { return newWatcherClient(cfg) }, app.PinsTimeout)}
}

// copyPins keeps this host's copy of the watchers' pins current until ctx ends. A restore or an undo may need it when they are away.
func (s *Setup) copyPins(ctx context.Context) {
	for again := s.client != nil; again; again = retry.Sleep(ctx, time.Minute) {
		_, _ = s.pins.Refresh() // the reports log why no watcher answers
	}
}

// leaderClient implements backup.Leader with requests to the watchers' API.
type leaderClient struct {
	client   *api.Client
	product  string
	schedule wire.Schedule // the intervals of binary log uploads and drills
	// encryption is the backups' encryption setting, or nil while it is unknown. The watchers use it for saved errant transactions too.
	encryption *wire.Encryption
	policy     *productPolicy // receives the failover policy that the leader sends
	passwords  *passwordSaver
	stranger   *atomic.Bool // set when this machine may be a copy
}

// Report sends the service's status to the leading watcher, and returns what the leader wants done.
func (l leaderClient) Report(ctx context.Context, r wire.Report) (wire.Orders, error) {
	r.Schedule, r.Encryption, r.Password = &l.schedule, l.encryption, new(wire.PasswordID(l.passwords.kept.Load()))
	orders, err := l.client.ReportBackups(ctx, l.product, r)
	if api.StrangerOf(err) != "" || err != nil && api.CheckMachine() != nil {
		l.stranger.Store(true)
	}
	if err == nil && orders.Policy != nil {
		l.policy.received.Store(&inventoryEntry{*orders.Policy, orders.Settings})
	}
	if err == nil && orders.Password != nil {
		l.passwords.save(*orders.Password)
		orders.Password = nil
	}
	return orders, wrapRefusal(err)
}

// Refilling sends the progress of an automatic restore to the leading watcher.
func (l leaderClient) Refilling(ctx context.Context, progress wire.Refilling) error {
	return l.client.ReportRestore(ctx, l.product, progress)
}

// Note adds an event to the product's history.
func (l leaderClient) Note(ctx context.Context, e wire.Event) error {
	return wrapRefusal(l.client.RecordBackupEvent(ctx, l.product, e))
}

// wrapRefusal wraps backup.ErrRefused around the leader's answers "refused", "bad request" and "revoked". ErrRefused stops the backups,
// because a replaced host would write stale backups that look like the newest. Other errors are returned unchanged, so that an expired
// certificate or an unknown product does not stop the backups.
func wrapRefusal(err error) error {
	if answer, ok := errors.AsType[*api.Error](err); ok && (answer.Code == api.Refused || answer.Code == api.BadRequest || answer.Revoked) {
		return fmt.Errorf("%w: %s", backup.ErrRefused, strings.TrimSpace(answer.Message))
	}
	return err
}
