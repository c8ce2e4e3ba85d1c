package panel

import (
	"context"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/api/console"
)

// membersView is the Raft cluster as the watcher that answered knows it.
type membersView struct {
	Answering api.VoterPresence
	// Needed is the number of watchers that make a majority.
	Needed   int
	Rows     []memberRow
	Expiring []api.Certificate // the certificates that expire soon
}

// memberRow is one watcher in the table of the Raft cluster. Raft is its Raft address.
type memberRow struct {
	ID, Raft string
	State    serverState
}

// watchersParts returns the live-updated elements of the watchers page.
func watchersParts(v *pageRequest) []livePart {
	return []livePart{{id: "members", template: "members", view: func() any {
		out := membersView{Answering: v.now.Answering(), Expiring: v.now.Expiring}
		out.Needed = out.Answering.Voters()/2 + 1
		for _, w := range v.now.Watchers {
			out.Rows = append(out.Rows, memberRow{ID: w.ID, Raft: w.Raft, State: memberState(w, v.now.PresenceOf(w))})
		}
		return out
	}}}
}

// memberState returns how the panel shows watcher w's state in the Raft cluster. presence says whether w answers.
func memberState(w api.Watcher, presence api.Presence) serverState {
	switch {
	case w.CannotStore != "":
		return serverState{Class: "down", Word: "cannot store entries"}
	case presence == api.PresenceSilent:
		return serverState{Class: "down", Word: "does not answer"}
	case presence == api.PresenceUnknown:
		return serverState{Class: "away", Word: "unknown"}
	case w.Leader:
		return serverState{Class: "up", Word: "leads"}
	case !w.Voter:
		return serverState{Class: "busy", Word: "no vote yet"}
	}
	return serverState{Class: "up", Word: "follows"}
}

// watchersPage is the data of the watchers page: each watcher's own view of the others at the time of loading.
type watchersPage struct {
	At   time.Time
	Rows []watcherRow
}

type watcherRow struct {
	ID string
	// Error is the reason why the watcher did not answer, or empty.
	Error string
	// Follows is the leader that this watcher knows, and Version is its newest version of the published config.
	Follows string
	Version uint64
	// Hears has a text for each other watcher, on when this watcher last heard from it.
	Hears []string
}

// watchersView asks each watcher for its own status, and returns the template data of the watchers page.
func watchersView(v *pageRequest) (any, error) {
	ctx, cancel := context.WithTimeout(v.Context(), 2*time.Second)
	defer cancel()
	page := watchersPage{At: v.Now()}
	watchers := v.now.Watchers
	for i, own := range v.Client.LocalStatuses(ctx, watchers) {
		row := watcherRow{ID: watchers[i].ID, Error: own.Error}
		if own.Status != nil {
			row.Follows, row.Version = own.Status.Leader.ID, own.Status.Head.Version
			for _, other := range own.Status.Watchers {
				if other.ID != row.ID && other.LastContactMs >= 0 {
					row.Hears = append(row.Hears, other.ID+" "+console.Took(other.LastContactMs)+" before")
				}
			}
		}
		page.Rows = append(page.Rows, row)
	}
	return page, nil
}

// followersPage is the data of the page that lists the followers, the worst first.
type followersPage struct {
	api.Followers
	Behind, All int // how many have an outdated config, and how many there are
	Pager       pager
}

// followersView fetches the data of the page that lists the followers.
func followersView(v *pageRequest) (any, error) {
	ctx, cancel := context.WithTimeout(v.Context(), viewTimeout)
	defer cancel()
	all, err := v.Client.FollowersInBrief(ctx)
	if err != nil {
		return nil, err
	}
	page := followersPage{Followers: all}
	if len(v.person.Products) > 0 { // what a web server shows is no secret to people who see one of its products
		page.Followers.Followers = slices.DeleteFunc(slices.Clone(all.Followers), func(f api.Follower) bool {
			for product := range f.Epochs {
				if v.person.Sees(product) {
					return false
				}
			}
			return true
		})
	}
	for _, f := range page.Followers.Followers {
		if !f.BehindSince.IsZero() {
			page.Behind++
		}
	}
	page.All = len(page.Followers.Followers)
	page.Followers.Followers, page.Pager = paginate(v.URL.Query(), page.Followers.Followers)
	return page, nil
}
