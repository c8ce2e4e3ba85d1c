package restore

import (
	"testing"

	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/inherited"
)

func TestMain(m *testing.M) {
	e2e.Inherit(inherited.Bed{})
	e2e.Main(m)
}
