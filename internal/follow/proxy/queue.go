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

	mu       sync.Mutex
	waiting  int                 // how many clients are waiting now
	outcomes map[waitOutcome]int // the waits since the last summary, counted by outcome
	longest  time.Duration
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
	q.waiting++
}

// leave records the end of a client's wait for a server. After the last waiting client it logs a summary, unless all waits were short.
func (q *waitQueue) leave(how waitOutcome, waited time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting--
	if waited >= minLoggedWait {
		if q.outcomes == nil {
			q.outcomes = map[waitOutcome]int{}
		}
		q.outcomes[how]++
		q.longest = max(q.longest, waited)
	}
	if q.waiting > 0 || q.outcomes == nil {
		return
	}
	q.logger.Info("clients waited for a server", string(connected), q.outcomes[connected], string(refused), q.outcomes[refused],
		string(gone), q.outcomes[gone], "longest", q.longest.Round(time.Millisecond))
	q.outcomes, q.longest = nil, 0
}

func (q *waitQueue) length() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.waiting
}
