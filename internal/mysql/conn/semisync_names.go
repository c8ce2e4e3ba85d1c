package conn

import "strings"

// MySQL 8.0 and 8.4 have each semi-sync plugin twice: as rpl_semi_sync_source and rpl_semi_sync_replica, and under the old names
// rpl_semi_sync_master and rpl_semi_sync_slave. Only the names differ, and either kind acknowledges for the other. A server has at most
// one kind on each side, and its source side may be of another kind than its replica side.
var toOldSemiSync, toNewSemiSync = newReplacerPair([][2]string{
	{"rpl_semi_sync_source_wait_for_replica_count", "rpl_semi_sync_master_wait_for_slave_count"},
	{"rpl_semi_sync_source_wait_no_replica", "rpl_semi_sync_master_wait_no_slave"},
	{"rpl_semi_sync_source", "rpl_semi_sync_master"},
	{"rpl_semi_sync_replica", "rpl_semi_sync_slave"},
	{"semisync_source.so", "semisync_master.so"},
	{"semisync_replica.so", "semisync_slave.so"},
})

// OldSemiSyncNames returns text with the semi-sync plugins, their libraries and their variables under the old names.
func OldSemiSyncNames(text string) string { return toOldSemiSync.Replace(text) }

// NewSemiSyncNames is the reverse of OldSemiSyncNames.
func NewSemiSyncNames(text string) string { return toNewSemiSync.Replace(text) }

// newReplacerPair returns two replacers: from the first string of each pair to the second, and the reverse. An earlier pair wins.
func newReplacerPair(pairs [][2]string) (forth, back *strings.Replacer) {
	var there, home []string
	for _, p := range pairs {
		there, home = append(there, p[0], p[1]), append(home, p[1], p[0])
	}
	return strings.NewReplacer(there...), strings.NewReplacer(home...)
}
