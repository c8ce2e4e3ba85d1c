package sim

import (
	"time"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// noContent marks a transaction without rows or definitions, as FLUSH PRIVILEGES,
// an implicit TRUNCATE or a GTID that was taken out of use leaves behind.
const noContent = 0

// nextTxn is the transaction that the server commits next by itself.
func (s *server) nextTxn(write int32) txn {
	return txn{origin: int8(s.origin), n: s.logged[s.origin] + 1, write: write}
}

// flush is a FLUSH PRIVILEGES, mysqladmin flush-logs and their like: it is logged
// with a GTID of the server's own, super_read_only or not.
func (s *server) flush() {
	if s.up() && !s.disk.stuck && !s.locked {
		s.w.note("flush", s.id, 0, 0)
		s.logOwn(&write{over: true}, noContent)
	}
}

// aMoment is how long ago a person may have written to a server that rejoins after its GTIDs were checked.
const aMoment = time.Second

// stray is a write at a closed server by a person with the privilege: a row that the chain lacks.
func (s *server) stray() {
	if !s.up() || s.disk.stuck || s.locked || s.hollow || (s.clone != nil && s.clone.state == topology.CloneInProgress) {
		return
	}
	s.w.note("stray write", s.id, 0, 0)
	s.strayed, s.w.oracle.strays = s.w.now, true
	x := &write{w: s.w, id: int32(len(s.w.writes) + 1), server: s, over: true, outcome: Lost}
	s.w.writes = append(s.w.writes, x)
	s.w.takeRow(x)
	s.logOwn(x, x.id)
}

// strayedLately says that a person wrote a moment ago to the server, or to one that it replicates from.
func (s *server) strayedLately() bool {
	for range s.w.servers {
		if s.w.now-s.strayed <= aMoment {
			return true
		}
		if s.link == nil {
			return false
		}
		s = s.link.source
	}
	return false
}

func (s *server) logOwn(x *write, content int32) {
	x.t = s.nextTxn(content)
	s.w.given(s, x.t)
	s.log(x.t, x)
}

// harmlessEnd is what the server has of its own beyond a set, as far as it is without content.
func (s *server) harmlessEnd(beyond vec) vec {
	out := vec{}
	for origin, writes := range s.data.writes {
		n := min(int(beyond[origin]), len(writes))
		for n < len(writes) && writes[n] == noContent {
			n++
		}
		out[origin] = int32(n)
	}
	return out
}

// harmless is everything without content that the server has beyond a set.
func (s *server) harmless(beyond vec) gtidset.Set {
	var out gtidset.Set
	for origin, writes := range s.data.writes {
		for n := int(beyond[origin]); n < len(writes); n++ {
			if writes[n] == noContent {
				out = out.Union(gtidset.Span(uuids[origin], int64(n)+1, int64(n)+1))
			}
		}
	}
	return out
}
