package source

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/textproto"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/follow/wire"
	"github.com/failoverd/failoverd/internal/host/cause"
	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/publish"
)

const (
	// longPoll is how long a watcher may keep a request open while it has no newer config.
	longPoll = 30 * time.Second
	// answerTimeout is the time that a watcher gets to respond, in addition to the wait that the request asked for.
	answerTimeout = 5 * time.Second
)

// pollEndpoint long-polls the watcher at endpoint for newer configs, and adopts those that are valid, until ctx ends.
func (s *Source) pollEndpoint(ctx context.Context, endpoint string) {
	sourceHealth := sourceHealth{logger: s.logger, source: endpoint}
	for ctx.Err() == nil {
		has, after := s.Head(), uint64(0)
		if has != nil {
			after = has.Document.Version
		}
		start := time.Now()
		body, err := s.fetch(ctx, endpoint, has, longPoll)
		news := false
		if err == nil && body != nil {
			err = s.offer(body, endpoint)
			news = err == nil
		}
		if ctx.Err() != nil {
			return
		}
		// An answer that came at once and was no news must not make a busy loop.
		pause := time.Duration(0)
		if !news && time.Since(start) < longPoll/2 && !s.hasNewerThan(after) {
			pause = s.cfg.Poll
		}
		retry.Sleep(ctx, sourceHealth.record(err, pause))
	}
}

// hasNewerThan reports whether a config newer than this version has arrived from any source.
func (s *Source) hasNewerThan(after uint64) bool {
	head := s.Head()
	return head != nil && head.Document.Version > after
}

// fetch asks the watcher at endpoint for a config newer than the config "has" (nil: any config), and returns its unverified bytes. It
// returns nil if none arrives within wait. But if it waited in vain for the first config of the configured products, it returns an error
// that says that none is published.
func (s *Source) fetch(ctx context.Context, endpoint string, has *publish.Head, wait time.Duration) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, wait+answerTimeout)
	defer cancel()
	query := url.Values{"after": {"0"}, "wait": {wait.String()}}
	if has != nil {
		query.Set("after", strconv.FormatUint(has.Document.Version, 10))
	}
	if len(s.cfg.Products) > 0 {
		query["product"] = s.cfg.Products
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet,
		strings.TrimSuffix(endpoint, "/")+publish.FeedPath+"?"+query.Encode(), nil)
	if err != nil {
		return nil, err
	}
	request.Header.Set(wire.IDHeader, s.cfg.ID)
	if len(s.cfg.Stores) > 0 && wait > 0 {
		request.Header.Set(publish.HeartbeatHeader, "1")
		request = request.WithContext(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
			Got1xxResponse: func(status int, _ textproto.MIMEHeader) error {
				if status == http.StatusProcessing {
					s.noteHeartbeat()
				}
				return nil
			}}))
	}
	if has != nil && !s.whole.Load() {
		publish.RequestDelta(request, has.Bytes)
	}
	response, err := s.cfg.Client.Do(request)
	if err != nil {
		return nil, cause.OfRequest(err)
	}
	defer response.Body.Close()
	switch response.StatusCode {
	case http.StatusNoContent:
		if has == nil && len(s.cfg.Products) > 0 && wait > 0 {
			return nil, s.NonePublished()
		}
		return nil, nil
	case http.StatusOK:
		body, err := io.ReadAll(io.LimitReader(response.Body, publish.MaxBytes+1))
		if err != nil {
			return nil, fmt.Errorf("read the answer: %w", err)
		}
		if response.Header.Get("Content-Encoding") != publish.DeltaEncoding {
			return body, nil
		}
		if has != nil {
			body, err = publish.ApplyDelta(has.Bytes, body)
		}
		s.whole.Store(err != nil || has == nil) // the next answer has all of it
		if err != nil {
			return nil, err
		}
		return body, nil
	default:
		if response.StatusCode == http.StatusForbidden && s.cfg.Forbidden != nil {
			s.cfg.Forbidden()
		}
		var refusal struct{ Error, Help string } // as the watchers' API says why
		if json.NewDecoder(io.LimitReader(response.Body, 4096)).Decode(&refusal) == nil && refusal.Error != "" {
			return nil, fmt.Errorf("answered %s: %s", response.Status, strings.TrimSuffix(refusal.Error+"; "+refusal.Help, "; "))
		}
		return nil, errors.New("answered " + response.Status)
	}
}
