package export

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestExportListsScheduledEventsThatStayDisabled(t *testing.T) {
	l := newLab(t)
	run(t, l.source, "CREATE DATABASE shop",
		l.install.Words("CREATE EVENT shop.nightly ON SCHEDULE EVERY 1 DAY DISABLE ON REPLICA DO DO 1"))
	setGlobal(t, l.source, "server_id", 4711) // so that the event is another server's, as at a replica
	l.backup(t, "run", "--once")
	assert.Contains(t, l.backup(t, "export", "shop", "--to", t.TempDir(), "-o", "json"), "event shop.nightly stays disabled")
}
