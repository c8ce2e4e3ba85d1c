package topology

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestReplicaWithStuckIOThreadIsNotPromotedOrUsedAsSource(t *testing.T) {
	for name, stuck := range map[string]change{
		"write hangs":        together(unheardAt("b", 4*time.Second), at("b", func(f *Facts) { f.Link.Writing = true })),
		"status probes hang": sighted("b", func(s *Sighting) { s.ProbesHang = true }),
	} {
		t.Run(name, func(t *testing.T) {
			p := changed(t, stuck)
			assert.NotEmpty(t, p.WhyNotHeir("b"))
			assert.Equal(t, "a", p.SourceFor("c").Name)
			change := p.AckerChange(RuleAckersAstray)
			assert.Empty(t, change.Drop)
			assert.NotEmpty(t, change.Grow)
			assert.Equal(t, 2, p.silentCover().acks)

			v := changed(t, stuck, missed("a", Refused, time.Minute), unheardAt("d", time.Minute)).Judge()
			assert.Equal(t, RuleMasterDeadNoTarget, v.Rule, "it is the only acker")
			assert.Contains(t, v.Why, "b (stuck: it ")
		})
	}
}
