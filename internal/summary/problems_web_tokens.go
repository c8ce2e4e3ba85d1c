package summary

import (
	"fmt"
	"time"

	"github.com/failoverd/failoverd/internal/topology"
)

// WebToken is a token for many web servers that was not revoked.
type WebToken struct {
	ID, Product    string
	Created, Until time.Time
	// OtherCA is true if the CA's file has changed since, so that the token's pin no longer fits.
	OtherCA bool
	// Watchers counts the addresses in the token, and WatchersLeft those of them that still are a watcher's.
	Watchers, WatchersLeft int
}

// endingWebTokens tells a month ahead, and of a token that was made to last less than two months in the second half of its life.
func (in Installation) endingWebTokens() (out []Problem) {
	for _, t := range in.WebTokens {
		create := "token create --role web --many"
		if t.Product != "" {
			create += " --product " + t.Product
		}
		p := Problem{Subject: t.ID, Level: NeedsYou,
			Remedy: commandTask(create, `Make a new token with %s, give it to the web servers, then run "failoverd token revoke %s".`, t.ID)}
		switch left := t.Until.Sub(in.Now); {
		case left <= 0:
			p.Grade, p.Text = 2, fmt.Sprintf("The web token %s has ended, at %s: its web servers stop.", t.ID, topology.FormatTime(t.Until))
		case t.OtherCA:
			p.Grade, p.Text = 2, fmt.Sprintf("The web token %s pins a former ca.crt, so no new web server can start with it.", t.ID)
		case t.WatchersLeft < min(2, t.Watchers):
			p.Grade = 2 - t.WatchersLeft
			p.Text = fmt.Sprintf("The web token %s leads new web servers to %d of its %d watchers: the others were replaced.", t.ID,
				t.WatchersLeft, t.Watchers)
		case left <= min(31*24*time.Hour, t.Until.Sub(t.Created)/2):
			if p.Text = fmt.Sprintf("The web token %s ends at %s.", t.ID, topology.FormatTime(t.Until)); left < 7*24*time.Hour {
				p.Grade = 1
			}
		default:
			continue
		}
		out = append(out, p)
	}
	return out
}
