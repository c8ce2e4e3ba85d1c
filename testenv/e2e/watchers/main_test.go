package watchers

import (
	"testing"

	"github.com/failoverd/failoverd/testenv/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }
