package proxy

import (
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
)

// worthTelling is how long a client must have waited for a server to be counted in the log.
const worthTelling = 100 * time.Millisecond

// queue counts the clients that are waiting for a server. When it becomes empty, it logs one summary of the waits.
type queue struct {
	logger hclog.Logger

	mu      sync.Mutex
	present int
	ends    map[outcome]int
	longest time.Duration
}

// outcome is how a client's wait for a server ended.
type outcome string

const (
	connected  outcome = "connected"
	refused    outcome = "refused"
	gone       outcome = "gone"       // it left before
	handedOver outcome = "handedOver" // to the next process
)

func (q *queue) enter() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.present++
}

func (q *queue) leave(how outcome, waited time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.present--
	if waited >= worthTelling {
		if q.ends == nil {
			q.ends = map[outcome]int{}
		}
		q.ends[how]++
		q.longest = max(q.longest, waited)
	}
	if q.present > 0 || q.ends == nil {
		return
	}
	q.logger.Info("clients waited for a server", string(connected), q.ends[connected], string(refused), q.ends[refused],
		string(gone), q.ends[gone], "longest", q.longest.Round(time.Millisecond))
	q.ends, q.longest = nil, 0
}

func (q *queue) length() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.present
}
