package mysql

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/failoverd/failoverd/internal/topology"
)

// DrillUUIDPrefix begins the server_uuid of the temporary server of a drill. Twelve random hexadecimal digits follow.
const DrillUUIDPrefix = "fa110feb-d111-4000-8000-"

// dumpThread is a Binlog Dump thread as the status query returns it. Set holds the user variables with which a replica introduces itself,
// and whose names changed in 8.0.26.
type dumpThread struct {
	Session uint64 `json:"id"`
	Host    string `json:"host"`
	Set     struct {
		UUID        string `json:"replica_uuid"`
		OldUUID     string `json:"slave_uuid"`
		SemiSync    string `json:"rpl_semi_sync_replica"`
		OldSemiSync string `json:"rpl_semi_sync_slave"`
		Ours        string `json:"failoverd_reader"` // set by failoverd's own binary log readers
	} `json:"set"`
}

// parseReplicas parses the Binlog Dump threads into replicas, without failoverd's own log readers and drills. A semi-sync client is never
// left out.
func parseReplicas(text []byte) ([]topology.Replica, error) {
	var threads []*dumpThread
	if err := unmarshalAggregate(text, &threads); err != nil {
		return nil, fmt.Errorf("dump threads: %w", err)
	}
	var out []topology.Replica
	for _, t := range threads {
		if t == nil {
			continue // a hanging commit
		}
		flag, _ := strconv.ParseFloat(cmp.Or(t.Set.SemiSync, t.Set.OldSemiSync), 64)
		uuid := cmp.Or(t.Set.UUID, t.Set.OldUUID)
		if flag != 0 || t.Set.Ours == "" && !strings.HasPrefix(uuid, DrillUUIDPrefix) {
			out = append(out, topology.Replica{UUID: uuid, Host: t.Host, Session: t.Session, SemiSync: flag != 0})
		}
	}
	slices.SortFunc(out, func(a, b topology.Replica) int { return cmp.Compare(a.Session, b.Session) })
	return out, nil
}
