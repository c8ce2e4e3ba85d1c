package journal

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology"
)

func TestDataComparisonClearsOnlySuspectFlagsSetBeforeItBegan(t *testing.T) {
	old := &topology.Suspicion{Why: "a filter", Since: time.Unix(1, 0).UTC()}
	newer := &topology.Suspicion{Why: "a filter", Since: time.Unix(2, 0).UTC()}
	for name, c := range map[string]struct {
		before, now      *topology.Suspicion
		result           Equality
		epoch            uint64
		doubted, differs bool
	}{
		"equal":                       {old, old, DataEqual, 1, false, false},
		"unknown":                     {old, old, DataUnknown, 1, true, false},
		"doubted meanwhile":           {nil, newer, DataEqual, 1, true, false},
		"doubted anew":                {old, newer, DataEqual, 1, true, false},
		"equal to another master":     {old, old, DataEqual, 0, true, false},
		"differs":                     {nil, nil, DataDiffers, 1, true, true},
		"differs from another master": {nil, nil, DataDiffers, 0, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLog(t)
			server := &l.chain().Servers[1]
			server.Doubt = c.now
			v := &SetVerification{Product: "shop", Verification: Verification{Epoch: c.epoch, Master: l.chain().Master(),
				Replicas: []ComparedReplica{{Server: server.Name, Result: c.result}}}}
			if c.before != nil {
				v.Doubts = map[string]topology.Suspicion{server.Name: *c.before}
			}
			entries := len(l.History)
			l.do(Command{Verified: v})
			l.do(Command{Verified: v})
			got := l.chain().Servers[1].Doubt
			assert.Equal(t, c.doubted, got != nil)
			assert.Equal(t, c.differs, got != nil && got.Differs)
			assert.Len(t, l.History, entries+1)
			assert.Equal(t, c.result == DataEqual, l.History[entries].Result == ResultDone)
		})
	}
}
