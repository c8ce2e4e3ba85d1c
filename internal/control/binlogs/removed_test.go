package binlogs

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
)

func TestRepairOfAnIndexDeletesNoFile(t *testing.T) {
	for index, want := range map[string]indexRepair{ // a removed file is in brackets
		"1":             {},
		"1 2 3":         {},
		"(1) (2) 3 4":   {purgeTo: "3"},
		"1 (2) 3":       {},
		"(7) (8) 1":     {purgeTo: "1"},
		"1 (2) (3) 1":   {rotate: true},
		"1 2 (3) 1 2":   {rotate: true},
		"1 2 3 1 2 3 4": {},
	} {
		var listed []topology.LogFile
		for entry := range strings.FieldsSeq(index) {
			file := topology.LogFile{Name: strings.Trim(entry, "()")}
			if file.Name == entry {
				file.Bytes = 200
			}
			listed = append(listed, file)
		}

		assert.Equal(t, want, repairOf(listed), index)
	}
}

func TestOnlyEarlierLogsGetTimeToComeBack(t *testing.T) {
	now := time.Unix(0, 0)
	var whole repairSchedule

	assert.Equal(t, now.Add(movedLogsGrace), whole.after(api.EarlierLogsRemoved, now).after(api.EarlierLogsRemoved, now.Add(time.Minute)).from)
	assert.Equal(t, now, whole.after(api.LogsRenumbered, now).from)
	assert.Equal(t, now, whole.after(api.EarlierLogsRemoved, now).after(api.CurrentLogRemoved, now).from)
	assert.Equal(t, now, whole.after(api.CurrentLogRemoved, now).after(api.EarlierLogsRemoved, now).from, "what the rotation has left")
}
