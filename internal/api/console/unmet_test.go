package console

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/topology"
)

func TestRequirementThatSeveralServersFailIsDescribedOnce(t *testing.T) {
	denied := topology.Unmet{Requirement: "control-account", Found: "denied", Mend: "GRANT", Weakens: topology.AsMaster | topology.AsAcker}
	filter := topology.Unmet{Requirement: "filters", Found: "a filter", Mend: "remove it", Bars: topology.AsReader}
	doubt := topology.Unmet{Requirement: topology.ReqCompleteData, Found: "doubted", Mend: "verify", Bars: topology.AsReader}
	assert.Equal(t, []string{
		"db1, db2 fail control-account: denied. Writes are not protected while such a server is master or acker. To fix: GRANT",
		"db2 fails filters: a filter. Such a server may not be reader. To fix: remove it",
		"db3 fails complete-data: doubted. Such a server may not be reader. To fix: verify",
	}, DescribeUnmet(map[string][]topology.Unmet{"db1": {denied}, "db2": {denied, filter, doubt},
		"db3": {doubt, {Requirement: topology.ReqPromote}}}))
}
