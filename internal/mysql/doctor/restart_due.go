package doctor

import (
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/conn"
)

// restartFinding says what enroll has given the server for its next start. name is the requirement's name.
func (d dropInMarkers) restartFinding(at serverContext, name string) Finding {
	var waits []string
	if d.has(conn.MarkNewReportHost) {
		waits = append(waits, "report_host")
	}
	if d.has(conn.MarkNewTracking) {
		waits = append(waits, "binlog_transaction_dependency_tracking")
	}
	if d.has(conn.MarkNewRSAPair) {
		waits = append(waits, "the product's RSA pair")
	}
	if len(waits) == 0 {
		return at.met(name, "no restart is due")
	}
	return at.unmet(name, "it waits for a restart, to load "+strings.Join(waits, " and "))
}
