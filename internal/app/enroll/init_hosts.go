package enroll

import (
	"cmp"
	"slices"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/mysql/gtidmode"
)

// NextHost is a host that an installation lacks.
type NextHost struct {
	Token api.TokenRequest
	// Replica names the replica whose host is to take the token. It is empty for a new host.
	Replica string
}

// MissingHosts returns the hosts that have yet to enroll, in the order in which they should. An installation should have three watchers
// and, if product is set, a candidate, a dump server, and all replicas that this host's MySQL had. watchers is the present number of
// watchers, and tokens lists the enrollment tokens issued so far.
func MissingHosts(watchers int, tokens []api.TokenInfo, product string) ([]NextHost, error) {
	old, err := readOldChain()
	return assignRoles(watchers, tokens, product, old.Replicas), err
}

// The ranks of replicas. A filtered one takes no backups.
const (
	wholeReplica = iota
	delayedReplica
	filteredReplica
)

func rankOf(r gtidmode.Replica) int {
	switch {
	case r.State != nil && r.State.Filters != "":
		return filteredReplica
	case r.State != nil && r.State.Delay > 0:
		return delayedReplica
	}
	return wholeReplica
}

// assignRoles is MissingHosts for these replicas. The best one becomes the candidate, by enrolling first. The last of the next best
// becomes the dump slave.
func assignRoles(watchers int, tokens []api.TokenInfo, product string, replicas []gtidmode.Replica) (hosts []NextHost) {
	used := slices.DeleteFunc(slices.Clone(tokens), func(t api.TokenInfo) bool { return t.Product != product || t.State != api.TokenUsed })
	replicas = slices.DeleteFunc(slices.Clone(replicas), func(r gtidmode.Replica) bool {
		return slices.ContainsFunc(used, func(t api.TokenInfo) bool { return t.Host == r.Name })
	})
	slices.SortStableFunc(replicas, func(a, b gtidmode.Replica) int { return cmp.Compare(rankOf(a), rankOf(b)) })
	needsDump := product != "" && (watchers < 3 || len(replicas) > 0) &&
		!slices.ContainsFunc(used, func(t api.TokenInfo) bool { return slices.Contains(t.Roles, journal.DumpHost) })
	add := func(replica string, mayWatch bool, roles ...journal.HostRole) {
		if mayWatch && watchers < 3 {
			watchers, roles = watchers+1, slices.Insert(roles, 0, journal.WatcherHost)
		}
		hosts = append(hosts, NextHost{api.TokenRequest{Roles: roles, Product: product}, replica})
	}
	dump, from := -1, 0
	if watchers < 2 { // there is no candidate yet
		from = 1
	}
	for i := from; needsDump && i < len(replicas) && rankOf(replicas[i]) == min(rankOf(replicas[from]), delayedReplica); i++ {
		dump = i
	}
	for i, r := range replicas {
		if i != dump {
			add(r.String(), true, journal.DatabaseHost)
		}
	}
	if dump >= 0 {
		add(replicas[dump].String(), true, journal.DumpHost, journal.WebHost)
	}
	for watchers < 3 {
		if product == "" {
			add("", true)
		} else {
			add("", true, journal.DatabaseHost)
		}
	}
	if needsDump && dump < 0 {
		add("", false, journal.DumpHost, journal.WebHost)
	}
	return hosts
}
