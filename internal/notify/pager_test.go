package notify

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/host/config"
	"github.com/failoverd/failoverd/internal/journal"
)

// events stands in for PagerDuty's Events API.
type events struct {
	mu                 sync.Mutex
	status             int
	actions, summaries []string
}

func (e *events) RoundTrip(r *http.Request) (*http.Response, error) {
	var event struct {
		Action  string `json:"event_action"`
		Payload struct{ Summary string }
	}
	err := json.NewDecoder(r.Body).Decode(&event)
	e.mu.Lock()
	defer e.mu.Unlock()
	e.actions, e.summaries = append(e.actions, event.Action), append(e.summaries, event.Payload.Summary)
	w := httptest.NewRecorder()
	w.WriteHeader(e.status)
	return w.Result(), err
}

// after returns the actions of all requests until some time has passed.
func (e *events) after(d time.Duration) []string {
	time.Sleep(d)
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Clone(e.actions)
}

func (e *events) answer(status int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.status = status
}

var onCall = Target{Name: "oncall", Format: "pagerduty", URL: "http://127.0.0.1/v2/enqueue", News: config.News}

func withPagerDuty(t *testing.T, play func(t *testing.T, b *book, e *events)) {
	synctest.Test(t, func(t *testing.T) {
		b, e := newBook(t), &events{status: http.StatusAccepted}
		b.network = e
		play(t, b, e)
	})
}

func TestPagerDutyAlertForAFailoverIsResolvedAfterADelay(t *testing.T) {
	withPagerDuty(t, func(t *testing.T, b *book, e *events) {
		_, dies := leads(t, b, io.Discard, onCall)
		b.accept(t)
		time.Sleep(time.Second)
		b.finish(t)
		require.Equal(t, []string{"trigger"}, e.after(time.Second))
		assert.Contains(t, e.summaries[0], newMaster, "the title tells the outcome")
		dies()
		leads(t, b, io.Discard, onCall)
		assert.Equal(t, []string{"trigger"}, e.after(9*time.Minute))
		assert.Equal(t, []string{"trigger", "resolve"}, e.after(2*time.Minute))
		assert.Empty(t, b.State().Incidents)
	})
}

func TestSlowFailoverTriggersAnAlertBeforeItEnds(t *testing.T) {
	withPagerDuty(t, func(t *testing.T, b *book, e *events) {
		leads(t, b, io.Discard, onCall)
		b.accept(t)
		require.Equal(t, []string{"trigger"}, e.after(4*time.Second))
		b.finish(t)
		require.Equal(t, []string{"trigger", "trigger"}, e.after(time.Minute))
		assert.Contains(t, e.summaries[1], newMaster)
	})
}

func TestPagerDutyAlertForAnEndedFaultIsResolvedAtOnce(t *testing.T) {
	withPagerDuty(t, func(t *testing.T, b *book, e *events) {
		leads(t, b, io.Discard, onCall)
		b.do(t, lasting(onCall.Name, time.Now()))
		require.Equal(t, []string{"trigger"}, e.after(2*time.Minute))
		b.do(t, journal.Command{News: &journal.IncidentChange{End: &journal.IncidentEnd{ID: b.State().Incidents[0].ID,
			Message: journal.Message{At: time.Now()}}}})
		assert.Equal(t, []string{"trigger", "resolve"}, e.after(time.Second))
	})
}

func TestPagerDutyEventRejectedAsInvalidIsNotRetried(t *testing.T) {
	withPagerDuty(t, func(t *testing.T, b *book, e *events) {
		e.answer(http.StatusBadRequest)
		leads(t, b, io.Discard, onCall)
		b.accept(t)
		b.finish(t)
		assert.Equal(t, []string{"trigger"}, e.after(time.Minute))
		assert.Empty(t, b.State().Incidents)
	})
}

func TestUndeliveredAlertForAnOpenIncidentIsNeverDropped(t *testing.T) {
	withPagerDuty(t, func(t *testing.T, b *book, e *events) {
		b.do(t, lasting(onCall.Name, time.Now().Add(-2*maxMessageAge)))
		leads(t, b, io.Discard, onCall)
		assert.Equal(t, []string{"trigger"}, e.after(time.Second))
	})
}

func TestAlertIsResolvedEvenAfterALongOutage(t *testing.T) {
	withPagerDuty(t, func(t *testing.T, b *book, e *events) {
		old := failover()
		old.Began.At, old.Ended.At = time.Now().Add(-3*maxMessageAge), time.Now().Add(-2*maxMessageAge)
		old.Targets = []journal.NotifyTarget{{Name: onCall.Name, Got: 1}}
		b.do(t, journal.Command{News: &journal.IncidentChange{Begin: &old}})
		leads(t, b, io.Discard, onCall)
		assert.Equal(t, []string{"resolve"}, e.after(time.Second))
	})
}
