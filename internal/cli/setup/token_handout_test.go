package setup

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/journal"
)

func TestEnrollmentTokenCreationListsSecretsTheHostWillReceive(t *testing.T) {
	both := strings.Join(describeAccess([]journal.HostRole{journal.DumpHost, journal.WebHost}, "shop"), "\n")
	assert.Contains(t, both, "store policy dump URL --product shop")
	assert.Contains(t, both, "not for your other web servers")
	assert.Equal(t, []string{"The role web gets the addresses of the servers of all products, and no password."},
		describeAccess([]journal.HostRole{journal.WebHost}, ""))
}
