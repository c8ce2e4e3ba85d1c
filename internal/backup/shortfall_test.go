package backup

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

func TestDivergedSnapshotAfterBinlogGapIsRetaken(t *testing.T) {
	upTo := func(last string) gtidset.Set {
		return gtidset.Must("0a000000-0000-4000-8000-00000000000a:1-" + last)
	}
	taken, log := time.Now(), &shipState{}
	s := &Service{config: ServiceConfig{Stores: []string{"s3"}}, ships: map[string]*shipState{"s3": log}}
	s.survey.Bases = map[string]*RestoreStart{"s3": {GTIDs: upTo("5")}}
	s.survey.Newest = &snapshot.Manifest{GTIDs: upTo("9"), Diverged: upTo("2"), Finished: taken}
	log.Run.Needs, log.Behind = upTo("8"), "it is quarantined"
	gap := s.whyUrgentLocked()
	assert.Contains(t, gap, "the binary log goes on after")

	log.Behind, log.Until = "", taken.Add(time.Second)
	assert.NotContains(t, []string{"", gap}, s.whyUrgentLocked(), "only another reason starts another snapshot")
}
