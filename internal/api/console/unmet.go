package console

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/topology"
)

// DescribeUnmet describes the requirements that servers fail, with consequence and fix. Servers with the same fault share a text. It omits
// restrictions that the operator chose in the inventory. It also omits that a server's data is suspect if the cause is listed.
func DescribeUnmet(byServer map[string][]topology.Unmet) []string {
	var faults []string
	servers := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(byServer)) {
		for _, u := range byServer[name] {
			if u.Chosen() || u.Requirement == topology.ReqOlderSeries || // the line on versions says more
				u.Requirement == topology.ReqCompleteData && slices.ContainsFunc(byServer[name], skipsRows) {
				continue
			}
			fault := fmt.Sprintf("%s. %s. To fix: %s", u, describeConsequence(u), u.Mend)
			if servers[fault] == nil {
				faults = append(faults, fault)
			}
			servers[fault] = append(servers[fault], name)
		}
	}
	for i, fault := range faults {
		verb := " fails "
		if len(servers[fault]) > 1 {
			verb = " fail "
		}
		faults[i] = strings.Join(servers[fault], ", ") + verb + fault
	}
	return faults
}

// skipsRows reports whether the unmet requirement makes the replica's applier skip rows.
func skipsRows(u topology.Unmet) bool {
	return slices.ContainsFunc(topology.Requirements, func(r topology.Requirement) bool {
		return r.Name == u.Requirement && r.Skips == topology.InApplier
	})
}

// describeConsequence says which roles an unmet requirement bars a server from, or in which roles the server leaves writes unprotected.
func describeConsequence(u topology.Unmet) string {
	if u.Bars != 0 {
		return "Such a server may not be " + joinRolesWithOr(u.Bars)
	}
	return "Writes are not protected while such a server is " + joinRolesWithOr(u.Weakens)
}

// joinRolesWithOr lists the roles in the set as "a, b or c".
func joinRolesWithOr(roles topology.Role) string {
	text := roles.String()
	if last := strings.LastIndex(text, ", "); last >= 0 {
		return text[:last] + " or " + text[last+2:]
	}
	return text
}
