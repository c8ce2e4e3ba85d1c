package api

import (
	"context"
	"net/url"

	"github.com/failoverd/failoverd/internal/journal"
)

// TestRequest asks for a test notification.
type TestRequest struct {
	// Target is the receiver. Empty means all receivers.
	Target string `json:"target,omitempty"`
}

// Delivery is the result of sending a notification to one receiver.
type Delivery struct {
	Target string `json:"target"`
	// Answer is the receiver's response. Error is set if the delivery failed.
	Answer string `json:"answer,omitempty"`
	Error  string `json:"error,omitempty"`
	Ms     int64  `json:"ms"` // how long it took, in milliseconds
	// MissingAt names the watchers that would not notify this receiver if they led.
	MissingAt []string `json:"missingAt,omitempty"`
}

// TestNotify makes the leader send a test notification to one receiver, or to all if target is empty.
func (c *Client) TestNotify(ctx context.Context, target string) ([]Delivery, error) {
	return call[[]Delivery](ctx, c, "/v1/notify/test", TestRequest{Target: target}, true)
}

// ReceiversPath is the route of the receivers of notifications.
const ReceiversPath = "/v1/notify/receivers"

// PagerDutyURL is where a receiver of the format pagerduty is sent to by default: the Events API V2.
const PagerDutyURL = "https://events.pagerduty.com/v2/enqueue"

// MaxReceiverSecret is the longest URL or key of a receiver, in bytes.
const MaxReceiverSecret = 4096

// Receiver is a receiver of notifications, without its secrets.
type Receiver struct {
	Name   string `json:"name"`
	Format string `json:"format"`
	// News are the kinds of notification that it gets, and Products the products. Empty Products means all.
	News     []string `json:"news"`
	Products []string `json:"products,omitempty"`
	Signed   bool     `json:"signed,omitempty"`
	// Stored is true if it is in the journal. It then takes the place of those in the files of the watchers InFileOf.
	Stored   bool     `json:"stored"`
	InFileOf []string `json:"inFileOf,omitempty"`
	// MissingAt names the watchers that would not notify it if they led.
	MissingAt []string `json:"missingAt,omitempty"`
}

// ReceiverRequest asks to store a receiver in the journal. Format, News and Products have the defaults of watcher.yaml.
type ReceiverRequest struct {
	Name     string                  `json:"name"`
	Format   string                  `json:"format,omitempty"`
	News     []string                `json:"news,omitempty"`
	Products []string                `json:"products,omitempty"`
	Secrets  journal.ReceiverSecrets `json:"secrets"`
	// Replace allows it to differ from a stored receiver of this name.
	Replace bool `json:"replace,omitempty"`
}

// Receivers returns the receivers of the journal and of the watchers' files.
func (c *Client) Receivers(ctx context.Context) ([]Receiver, error) {
	return get[[]Receiver](ctx, c, ReceiversPath, nil)
}

// AddReceiver stores a receiver in the journal.
func (c *Client) AddReceiver(ctx context.Context, ask ReceiverRequest) (Receiver, error) {
	return call[Receiver](ctx, c, ReceiversPath, ask, true)
}

// RemoveReceiver takes a receiver out of the journal.
func (c *Client) RemoveReceiver(ctx context.Context, name string) error {
	return c.delete(ctx, ReceiversPath+"/"+url.PathEscape(name))
}
