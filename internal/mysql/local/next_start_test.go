package local

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestNextStartLosesOnlyWhatTheChainNeeds(t *testing.T) {
	f := Facts{Plugins: []string{"InnoDB", "rpl_semi_sync_source", "clone"}, Variables: map[string]string{"version": "8.4.2", "log_bin": "ON",
		"log_replica_updates": "ON", "performance_schema": "ON", "relay_log_recovery": "OFF", "skip_networking": "OFF", "bind_address": "*",
		"port": "3306", "server_id": "7", "relay_log_basename": "/data/relay"}}
	const own = " --gtid-mode=on --enforce-gtid-consistency --server_id=7 --relay-log=relay --log_bin=binlog --bind_address=* " +
		"--plugin-load-add=semisync_source.so "
	for options, want := range map[string]string{
		own: "",
		"--skip-log-bin --bind-address=127.0.0.1 --max_connections=9" + own: "",
		own + "--server-id=8 --skip-networking=0 --skip-name-resolve":       "",
		own + "--disable-log-bin --log-slave-updates=0":                     "log_bin, log_replica_updates",
		own + "--relay-log-recovery --skip-networking --port=3307":          "relay_log_recovery, skip_networking, port",
		own + "gtid_mode=OFF_PERMISSIVE":                                    "gtid_mode",

		"--bind-address=127.0.0.1": "gtid_mode, enforce_gtid_consistency, bind_address, server_id, relay_log, plugin rpl_semi_sync_source",
	} {
		assert.Equal(t, want, strings.Join(f.lostWith(strings.ReplaceAll(options, " ", "\n"), []string{"mysql_clone.so"}), ", "), options)
	}
}
