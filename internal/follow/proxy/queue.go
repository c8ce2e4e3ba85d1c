package proxy

import (
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
)

// minLoggedWait is how long a client must have waited for a server to be counted in the log.
const minLoggedWait = 100 * time.Millisecond

// waitQueue counts the clients that are waiting for a server. When it becomes empty, it logs one summary of the waits.
type waitQueue struct {
	logger hclog.Logger

	mu      sync.Mutex
	present int                 // how many clients are waiting now
	ends    map[waitOutcome]int // the waits since the last summary, counted by outcome
	longest time.Duration
}

// waitOutcome is how a client's wait for a server ended.
type waitOutcome string

const (
	connected  waitOutcome = "connected"
	refused    waitOutcome = "refused"
	gone       waitOutcome = "gone"       // the client disconnected while it waited
	handedOver waitOutcome = "handedOver" // to the next process
)

// enter counts a client that begins to wait for a server.
func (q *waitQueue) enter() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.present++
}

// leave records the end of a client's wait for a server. After the last waiting client it logs a summary, unless all waits were short.
func (q *waitQueue) leave(how waitOutcome, waited time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.present--
	if waited >= minLoggedWait {
		if q.ends == nil {
			q.ends = map[waitOutcome]int{}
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

func (q *waitQueue) length() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.present
}
