package doctor

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/topology"
)

func TestSuggestedGrantDoesNotBreakReplication(t *testing.T) {
	const tag, old = "GRANT TRANSACTION_GTID_TAG ON *.* TO 'c'@'%'", "GRANT SET_USER_ID ON *.* TO 'c'@'%'"
	for name, c := range map[string]struct {
		privilege, here, other string
		readOnly               bool
		want                   string
	}{
		"one series":        {"TRANSACTION_GTID_TAG", "8.4.6", "8.4.2", false, tag},
		"every series":      {"RELOAD", "8.4.6", "8.0.41", false, "GRANT RELOAD ON *.* TO 'c'@'%'"},
		"an older replica":  {"TRANSACTION_GTID_TAG", "8.4.6", "8.0.41", false, "SET sql_log_bin = 0; " + tag + "; SET sql_log_bin = 1"},
		"a newer replica":   {"SET_USER_ID", "8.0.41", "8.4.6", false, "SET sql_log_bin = 0; " + old + "; SET sql_log_bin = 1"},
		"a later upgrade":   {"SET_USER_ID", "8.0.41", "8.0.41", false, "SET sql_log_bin = 0; " + old + "; SET sql_log_bin = 1"},
		"an unseen replica": {"TRANSACTION_GTID_TAG", "8.4.6", "", false, "SET sql_log_bin = 0; " + tag + "; SET sql_log_bin = 1"},
		"at a replica": {"TRANSACTION_GTID_TAG", "8.4.6", "8.0.41", true,
			"SET sql_log_bin = 0; SET GLOBAL super_read_only = OFF; " + tag + "; SET GLOBAL super_read_only = ON; SET sql_log_bin = 1"},
	} {
		server := topology.Server{Seat: topology.Slave}
		all := []Examination{{Server: server, version: c.other}, {Server: server, version: c.here, Findings: make([]Finding, 1),
			Facts:   &topology.Facts{SuperReadOnly: c.readOnly},
			lacking: []missingGrants{{account: conn.Account{User: "c"}, missing: []string{c.privilege + " ON *.*"}}}}}
		adviseGrants(all)
		assert.Equal(t, c.want, all[1].Findings[0].Mend, name)
	}
}
