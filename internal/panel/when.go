package panel

import (
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/api"
)

// The texts of a submit button that has no start time to show. static/order.js uses the same words as requestInput.When.
const (
	whenNow        = "now"
	whenUnreadable = "at a time that cannot be read"
)

// parseScheduledTime reads a typed time, which is in UTC. Only an empty text gives the zero time, which means now.
//
// The field is plain text, for a browser sends a half-filled datetime-local field as empty.
func parseScheduledTime(typed string) (time.Time, error) {
	if typed == "" {
		return time.Time{}, nil
	}
	text := strings.Replace(strings.TrimSuffix(strings.TrimSuffix(typed, " UTC"), "Z"), "T", " ", 1)
	for _, layout := range []string{"2006-01-02 15:04", time.DateTime} {
		if at, err := time.Parse(layout, text); err == nil && !at.IsZero() && at.Format(layout) == text {
			return at, nil
		}
	}
	return time.Time{}, api.Errorf(api.BadRequest, "%q is not a time such as 2026-12-24 03:00. Nothing was changed.", typed)
}

// When returns the text of the submit button that says when the request will run, such as "now".
func (a requestInput) When() string {
	switch at, err := parseScheduledTime(a.Time); {
	case err != nil:
		return whenUnreadable
	case at.IsZero():
		return whenNow
	default:
		return "at " + strings.TrimSuffix(at.Format(time.DateTime), ":00") + " UTC"
	}
}

// checkButtonTime returns an error if said, the time shown on the pressed button, differs from the time field. Without JavaScript the
// button lags behind what is typed. The form is then shown again with the right button.
func (a requestInput) checkButtonTime(said string) error {
	if said == "" || said == a.When() {
		return nil
	}
	return api.Errorf(api.BadRequest, "This will run %s. Press the button again to confirm that. Nothing was changed yet.", a.When())
}
