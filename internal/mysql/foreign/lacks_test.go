package foreign

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestEachLackHasItsVendorsRemedy(t *testing.T) {
	for name, c := range map[string]struct {
		table, variable, value string
		hours                  int
		remedy                 string
	}{
		"RDS keeps no log":         {"rds_heartbeat2", "", "", 0, "rds_set_configuration"},
		"RDS without GTIDs":        {"rds_heartbeat2", "gtid_mode", "OFF_PERMISSIVE", 168, "DB parameter group set gtid-mode"},
		"RDS that is ready":        {"rds_heartbeat2", "binlog_expire_logs_seconds", "0", 168, ""},
		"Cloud SQL without a log":  {"heartbeat", "log_bin", "OFF", 0, "--enable-bin-log"},
		"0 means at once at Azure": {"__az__", "binlog_expire_logs_seconds", "0", 0, "server parameters"},
		"and never elsewhere":      {"user", "binlog_expire_logs_seconds", "0", 0, ""},
		"a newer source":           {"user", "version", "9.7.0", 0, "install MySQL 9.7"},
	} {
		s := Source{RetentionHours: c.hours, Grants: []string{"GRANT ALL PRIVILEGES ON *.* TO admin"}, Variables: map[string]string{
			"version": "8.0.39", "print_identified_with_as_hex": "OFF", "log_bin": "ON", "gtid_mode": "ON", "binlog_expire_logs_seconds": "604800"}}
		s.Variables[c.variable] = c.value
		s.Vendor = vendorOf(s.Variables, []string{c.table})
		if lacks := s.Lacks(map[string]string{"version": "8.4.2"}, false); c.remedy == "" {
			assert.Empty(t, lacks, name)
		} else if assert.Len(t, lacks, 1, name) {
			assert.Contains(t, lacks[0].Remedy, c.remedy, name)
			assert.True(t, lacks[0].Fatal, name)
		}
	}
}

func TestTimeZonesAreAskedForOnlyIfTheSourceAloneHasThem(t *testing.T) {
	asks := func(there, here bool) bool {
		return slices.ContainsFunc(Source{HasZones: there}.Lacks(nil, here), func(l Lack) bool { return l.Check == "time-zones" && l.Fatal })
	}
	assert.True(t, asks(true, false))
	assert.False(t, asks(true, true))
	assert.False(t, asks(false, false))
}
