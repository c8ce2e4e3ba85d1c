package main

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/cli"
)

func TestDoctorRejectsConflictingFlags(t *testing.T) {
	s := newShell(t)
	for _, line := range []string{"doctor --yes", "doctor --dry-run shop", "doctor --fix -o json",
		"doctor --fix --dry-run --config /none shop"} {
		code, _, errs := s.run(line)
		assert.Equal(t, cli.ExitUsage, code, "%s: %s", line, errs)
	}
}
