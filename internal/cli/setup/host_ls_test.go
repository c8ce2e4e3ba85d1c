package setup

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/journal"
)

func TestHostThatEnrolledTwiceShowsEachRoleOnce(t *testing.T) {
	first := time.Date(2027, 1, 2, 0, 0, 0, 0, time.UTC)
	assert.Equal(t, "guard until 2027-02-02, watcher", certificateEnds([]journal.Credential{
		{Role: "watcher"}, {Role: "guard", Expires: first.AddDate(0, 1, 0)}, {Role: "guard", Expires: first}, {Role: "guard"}}))
}
