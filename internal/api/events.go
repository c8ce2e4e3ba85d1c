package api

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/promote"
)

// Event is one item of the event stream: a new history entry, or the progress of an open plan.
type Event struct {
	// Position is where to resume after a lost connection. Only history entries have a position: running plans are sent again on each new
	// connection.
	Position uint64 `json:"position,omitempty"`
	// Missed is true if events were lost, because the history does not reach back to the requested position.
	Missed bool              `json:"missed,omitempty"`
	Entry  *journal.Entry    `json:"entry,omitempty"`
	Open   *promote.Progress `json:"open,omitempty"` // the progress of a running plan, such as a failover
}

// Events streams a watcher's events and calls heard for each. after is the Event.Position to resume from; 0 means new events only. It
// always ends with an error: when ctx is done, heard fails, the connection breaks or the watcher falls silent.
func (c *Client) Events(ctx context.Context, after uint64, heard func(Event) error) error {
	path := "/v1/events"
	if after > 0 {
		path += "?after=" + strconv.FormatUint(after, 10)
	}
	var failures []error
	watchers := c.watchers()
	for i := range watchers {
		at := (int(c.first.Load()) + i) % len(watchers)
		opened, err := c.streamEventsFrom(ctx, watchers[at]+path, heard)
		if opened {
			return err
		}
		failures = append(failures, err)
	}
	return errors.Join(failures...)
}

// EventsKeepAlive is the interval of keep-alive comments on an idle event stream.
const EventsKeepAlive = 10 * time.Second

// streamEventsFrom reads one watcher's stream. opened is false if the watcher did not answer at all.
func (c *Client) streamEventsFrom(ctx context.Context, address string, heard func(Event) error) (opened bool, err error) {
	ctx, alive, stop := withIdleTimeout(ctx, EventsKeepAlive/2)
	defer stop()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return false, err
	}
	c.setCallerHeaders(request)
	response, err := c.reads.Do(request)
	if err != nil {
		return false, transportError(address, false, err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		body, _ := bufio.NewReader(response.Body).ReadBytes('\n')
		return true, ReadError(response, body)
	}
	return true, readEvents(response, func() { alive(2 * EventsKeepAlive) }, func(e Event) error {
		c.makePrintable(&e)
		return heard(e)
	})
}

// readEvents decodes server-sent events and calls heard for each, until heard fails. It calls alive before it waits for a line.
// At the end of the stream it returns ErrUnreachable.
func readEvents(response *http.Response, alive func(), heard func(Event) error) error {
	lines := bufio.NewScanner(response.Body)
	lines.Buffer(nil, maxReply)
	for alive(); lines.Scan(); alive() {
		data, isData := strings.CutPrefix(lines.Text(), "data: ")
		if !isData {
			continue
		}
		var e Event
		if err := json.Unmarshal([]byte(data), &e); err != nil {
			return fmt.Errorf("%s did not answer as a watcher does, check its address: %w", response.Request.URL.Host, err)
		}
		if err := heard(e); err != nil {
			return err
		}
	}
	if err := lines.Err(); err != nil {
		return fmt.Errorf("%w: %w", ErrUnreachable, err)
	}
	return fmt.Errorf("%w: the connection ended", ErrUnreachable)
}
