package binlogs

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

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
