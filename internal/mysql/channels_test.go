package mysql

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv/mysqltest"
)

func TestChannelSetupSQLRecreatesTheReplicationChannel(t *testing.T) {
	master := world(t).A.(*realNode).mysqld
	probe := watcherProbe(t, master, credentials)
	look := func() topology.Channel {
		facts, err := probe.Status(t.Context())
		require.NoError(t, err)
		require.Len(t, facts.Sources, 1)
		return facts.Sources[0].Channel
	}
	const source = "CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = 1, SOURCE_USER = 'o''neil', " +
		"SOURCE_PASSWORD = '<password>', "
	for _, setup := range []string{
		source + "SOURCE_AUTO_POSITION = 1, SOURCE_SSL = 0 FOR CHANNEL ''",
		source + "SOURCE_AUTO_POSITION = 1, GET_SOURCE_PUBLIC_KEY = 1, SOURCE_SSL = 1, SOURCE_SSL_VERIFY_SERVER_CERT = 1, " +
			"SOURCE_SSL_CA = '/ca.pem', SOURCE_SSL_CERT = '/cert.pem', SOURCE_SSL_KEY = '/key.pem', SOURCE_DELAY = 60, " +
			"PRIVILEGE_CHECKS_USER = 'root'@'localhost', REQUIRE_ROW_FORMAT = 1 FOR CHANNEL 'crm'; " +
			"CHANGE REPLICATION FILTER REPLICATE_DO_DB = (`a-b`,`c`), REPLICATE_IGNORE_TABLE = (`c`.`order`), " +
			"REPLICATE_REWRITE_DB = ((`x`,`c`),(`y`,`c`)), REPLICATE_WILD_DO_TABLE = ('c.t%') FOR CHANNEL 'crm'",
		source + "SOURCE_LOG_FILE = '<file>', SOURCE_LOG_POS = <position>, SOURCE_SSL = 0, " +
			"ASSIGN_GTIDS_TO_ANONYMOUS_TRANSACTIONS = '0a000000-0000-4000-8000-00000000000a' FOR CHANNEL 'old'",
	} {
		filled := strings.NewReplacer("<password>", "secret", "<file>", "binlog.000007", "<position>", "4").Replace(setup)
		mysqltest.AsRoot(t, master, strings.Split(filled, "; ")...)
		channel := look()
		mysqltest.AsRoot(t, master, strings.Split(channel.RemoveSQL(), "; ")...)
		assert.Equal(t, setup, channel.Setup)
	}
}
