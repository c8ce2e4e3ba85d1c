package failover

import (
	"testing"

	"github.com/failoverd/failoverd/testenv/e2e"
	"github.com/failoverd/failoverd/testenv/inherited"
)

// asItIs lets a switchover go on: the first server of an inherited site may have settings of its own.
const asItIs = "--accept-differences"

// busy is the rate of writes for a test that judges a crash or a change of master: some writes must be under way then.
const busy = 100

func TestMain(m *testing.M) {
	e2e.Inherit(inherited.Bed{})
	e2e.Main(m)
}
