package doctor

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/mysql"
	"github.com/failoverd/failoverd/internal/topology"
)

func TestDiscoveryRecordsSourceDelayInInventory(t *testing.T) {
	const hour = topology.Duration(time.Hour)
	star := drawn("a", "b<a+", "c<a")
	star[1].facts.Link.Delay = hour
	chain, _ := proposeSeats(star)
	delayed, _ := chain.Server("b")
	assert.Equal(t, topology.Slave, delayed.Seat, "neither candidate nor dump slave")
	assert.Equal(t, hour, delayed.Delay)
	assert.Equal(t, topology.PromoteNever, delayed.Promote)

	two := drawn("a", "b<a")
	two[1].facts.Link.Delay = hour
	chain, _ = proposeSeats(two)
	candidate, _ := chain.At(topology.Candidate)
	assert.Equal(t, "b", candidate.Name)
	assert.Zero(t, candidate.Delay, "the only replica stays one that can be promoted")
}

func TestDoctorRequiresBinlogRetentionAboveReplicaDelay(t *testing.T) {
	const twice = "SET PERSIST binlog_expire_logs_seconds = 172800"
	const inFile = "my.cnf: binlog_expire_logs_seconds = 172800, then "
	for name, c := range map[string]struct {
		values mysql.BootValues
		mend   string
	}{
		"longer":       {mysql.BootValues{expireSeconds: {Now: "86401"}}, ""},
		"as long":      {mysql.BootValues{expireSeconds: {Now: "86400"}}, inFile + twice},
		"for ever":     {mysql.BootValues{expireSeconds: {Now: "0"}, expireDays: {Now: "0"}}, ""},
		"never purged": {mysql.BootValues{expireSeconds: {Now: "60"}, "binlog_expire_logs_auto_purge": {Now: "OFF"}}, ""},
		"in days": {mysql.BootValues{expireSeconds: {Now: "0"}, expireDays: {Now: "1"}},
			inFile + "SET PERSIST expire_logs_days = 0; " + twice},
	} {
		source := Examination{Server: topology.Server{Name: "db1"}, Facts: &topology.Facts{}, at: serverNamed("db1")}
		source.gathered.Boot = c.values
		replica := Examination{Server: topology.Server{Name: "db2", Delay: topology.Duration(24 * time.Hour)}, Facts: &topology.Facts{}}
		findings := checkBinlogExpiry([]Examination{source, replica})
		require.Len(t, findings, 1, name)
		assert.Equal(t, c.mend, findings[0].Mend, name)
		assert.Equal(t, c.mend == "", findings[0].Level == OK, name)
		assert.Empty(t, checkBinlogExpiry([]Examination{source}), "no replica is delayed")
	}
}
