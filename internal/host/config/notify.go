package config

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"slices"
)

// Notify configures one receiver of notifications: a webhook, Slack, PagerDuty or Alertmanager.
type Notify struct {
	Name string `yaml:"name"`
	// URL is where messages are sent to. Whoever knows it can often write there, so it is a secret.
	URL Secret `yaml:"url"`
	// Format is the format of the request bodies: json, slack, pagerduty or alertmanager.
	Format string `yaml:"format"`
	// RoutingKey is the integration key of a PagerDuty service.
	RoutingKey Secret `yaml:"routingKey"`
	// News and Products limit the receiver to these kinds of event and these products. Empty means all.
	News     []string `yaml:"news"`
	Products []string `yaml:"products"`
	// Secret is the key that signs the request bodies.
	Secret Secret `yaml:"secret"`
}

// Formats are the valid formats of a notification. News (unplanned) and Planned are the kinds of event that a receiver can ask for.
var (
	Formats = []string{"json", "slack", "pagerduty", "alertmanager", FormatEmail}
	News    = []string{"failover", "skipped", "attention", "quarantine", "copies", "watcher"}
	Planned = []string{"switchover", "maintenance"}
)

// DefaultNews returns the kinds of event for a receiver of this format that chooses none. Nobody is to be woken for what was planned.
func DefaultNews(format string) []string {
	if format == "json" || format == "slack" || format == FormatEmail {
		return slices.Concat(News, Planned)
	}
	return slices.Clone(News)
}

// CheckURL returns an error unless address is a URL for this format. The error does not quote it, because it is a secret.
func CheckURL(format, address string) error {
	if format == FormatEmail {
		_, err := ParseMail(address)
		return err
	}
	u, err := url.Parse(address)
	if err != nil || (u.Scheme != "https" && u.Scheme != "http") || u.Hostname() == "" {
		return errors.New("the secret is not a URL that begins with https:// or http://")
	}
	return nil
}

// checkNotify validates the receivers of notifications and fills in defaults. place is the YAML path of the first invalid value.
func (c *Config) checkNotify() (place string, err error) {
	seen := map[string]bool{}
	for i := range c.Notify {
		n, at := &c.Notify[i], fmt.Sprintf("$.notify[%d]", i)
		n.Format = cmp.Or(n.Format, "json")
		pager := n.Format == "pagerduty"
		switch {
		case n.Name == "":
			return at, errors.New("a receiver needs a name")
		case !n.URL.Given():
			return at, fmt.Errorf("the receiver %s needs a url: {file: PATH}, {env: NAME} or {credential: NAME}", n.Name)
		case pager && !n.RoutingKey.Given():
			return at, fmt.Errorf("the receiver %s needs a routingKey, which is PagerDuty's integration key: {file: PATH}, {env: "+
				"NAME} or {credential: NAME}", n.Name)
		case seen[n.Name]:
			return at + ".name", fmt.Errorf("two receivers have the name %q", n.Name)
		case !slices.Contains(Formats, n.Format):
			return at + ".format", fmt.Errorf("%q is not json, slack, pagerduty or alertmanager", n.Format)
		case n.RoutingKey.Given() && !pager:
			return at + ".routingKey", errors.New("only the format pagerduty has one")
		}
		seen[n.Name] = true
		for _, secret := range []struct {
			place  string
			needed bool
			Secret
		}{{".url", true, n.URL}, {".routingKey", pager, n.RoutingKey}, {".secret", false, n.Secret}} {
			if err := secret.Check(secret.needed); err != nil {
				return at + secret.place, err
			}
		}
		if address, err := n.URL.Read(); err == nil { // where it can be read from here
			if err := CheckURL(n.Format, address); err != nil {
				return at + ".url", err
			}
		}
		for k, kind := range n.News {
			if !slices.Contains(News, kind) && !slices.Contains(Planned, kind) {
				return fmt.Sprintf("%s.news[%d]", at, k), fmt.Errorf("%q is no kind of news: %v %v", kind, News, Planned)
			}
		}
		if len(n.News) == 0 {
			n.News = DefaultNews(n.Format)
		}
	}
	return "", nil
}
