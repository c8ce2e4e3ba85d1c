package watchers

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/test/released"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv/e2e"
)

// TestWatchersAnswerLoadBalancerHealthChecks asks three real watchers whose MySQL servers are all gone. What the other two say,
// they have from the leader: none of them alone knows what all three see.
func TestWatchersAnswerLoadBalancerHealthChecks(t *testing.T) {
	if !isApart(t) {
		return
	}
	current := e2e.RaceProgram(t)
	s := succeed(t, released.First, current, current, current)
	servers := s.status().Products[0].Servers
	master := servers[slices.IndexFunc(servers, func(s api.Server) bool { return s.Seat == topology.Master })]
	ask := func(watcher int) string {
		response, err := http.Get(fmt.Sprintf("http://127.30.0.%d:25482/v1/products/shop/servers/%s/writer", 11+watcher, master.Name))
		if err != nil {
			return err.Error()
		}
		defer response.Body.Close()
		body, _ := io.ReadAll(response.Body)
		return fmt.Sprint(response.StatusCode, " ", string(body))
	}
	for i := range s.watchers {
		assert.Eventually(t, func() bool {
			return strings.Contains(ask(i), master.Name+" does not answer: refusing connections from 3 of 3 watchers")
		}, e2e.Timeout, 50*time.Millisecond, "w%d: %s", i+1, ask(i))
	}
	s.watchers[0].Kill()
	s.watchers[1].Kill()
	assert.Eventually(t, func() bool { return strings.Contains(ask(2), "w3 does not lead and cannot know who has which role") },
		e2e.Timeout, 50*time.Millisecond)
}
