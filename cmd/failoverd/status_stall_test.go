package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/backup/wire"
)

func TestStatusReportsSnapshotThatStalledReplication(t *testing.T) {
	for stallMs, said := range map[int64]bool{5000: false, 40_000: true} {
		s := newShell(t)
		s.dump(func(r *wire.Report) { r.Newest.StallMs = stallMs })
		_, out, _ := s.run("status")
		assert.Equal(t, said, strings.Contains(strings.Join(strings.Fields(out), " "), "held up replication and log shipping for 40"), out)
	}
}
