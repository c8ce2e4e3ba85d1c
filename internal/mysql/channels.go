package mysql

import (
	"context"
	"fmt"
	"maps"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/topology"
)

// channelsSQL reads how each channel is set up. The tables have no password. Global replication filters are left out. MySQL 8.0.23.
// Privilege: SELECT on performance_schema.
const channelsSQL = `SELECT JSON_ARRAYAGG(JSON_OBJECT('name', c.CHANNEL_NAME, 'host', c.HOST, 'port', c.PORT, 'user', c.USER,
 'receiver', s.SERVICE_STATE, 'autoPosition', c.AUTO_POSITION, 'publicKey', c.GET_PUBLIC_KEY, 'publicKeyPath', c.PUBLIC_KEY_PATH,
 'tls', c.SSL_ALLOWED, 'verify', c.SSL_VERIFY_SERVER_CERTIFICATE, 'ca', c.SSL_CA_FILE, 'caPath', c.SSL_CA_PATH,
 'cert', c.SSL_CERTIFICATE, 'key', c.SSL_KEY, 'delay', a.DESIRED_DELAY, 'checksUser', a.PRIVILEGE_CHECKS_USER,
 'rowFormat', a.REQUIRE_ROW_FORMAT,
 'assign', a.ASSIGN_GTIDS_TO_ANONYMOUS_TRANSACTIONS_TYPE, 'assignUUID', a.ASSIGN_GTIDS_TO_ANONYMOUS_TRANSACTIONS_VALUE,
 'filters', (SELECT JSON_OBJECTAGG(f.FILTER_NAME, f.FILTER_RULE) FROM performance_schema.replication_applier_filters f
  WHERE f.CHANNEL_NAME = c.CHANNEL_NAME AND f.FILTER_RULE <> '' AND f.CONFIGURED_BY LIKE '%FOR_CHANNEL')))
FROM performance_schema.replication_connection_configuration c
JOIN performance_schema.replication_connection_status s ON s.CHANNEL_NAME = c.CHANNEL_NAME
JOIN performance_schema.replication_applier_configuration a ON a.CHANNEL_NAME = c.CHANNEL_NAME`

// channelRow is the configuration of one replication channel, as channelsSQL returns it.
type channelRow struct {
	Name          string               `json:"name"`
	Host          string               `json:"host"`
	Port          int                  `json:"port"`
	User          string               `json:"user"`
	Receiver      topology.ThreadState `json:"receiver"`
	AutoPosition  string               `json:"autoPosition"`
	PublicKey     string               `json:"publicKey"`
	PublicKeyPath string               `json:"publicKeyPath"`
	TLS           string               `json:"tls"`
	Verify        string               `json:"verify"`
	CA            string               `json:"ca"`
	CAPath        string               `json:"caPath"`
	Cert          string               `json:"cert"`
	Key           string               `json:"key"`
	Delay         int                  `json:"delay"`
	ChecksUser    string               `json:"checksUser"` // quoted already
	RowFormat     string               `json:"rowFormat"`
	Assign        string               `json:"assign"`
	AssignUUID    string               `json:"assignUUID"`
	Filters       map[string]string    `json:"filters"`
}

// readChannels fills in Facts.Sources with the replication channels. They stay unknown if the server refuses the query.
func readChannels(ctx context.Context, cn querier, f *topology.Facts) error {
	var rows []channelRow
	err := readRow(ctx, cn, channelsSQL, func(r *rowScanner) error { return unmarshalAggregate(r.bytes(), &rows) })
	if conn.ErrorNumber(err) != 0 {
		return nil
	} else if err != nil {
		return fmt.Errorf("channels: %w", err)
	}
	for _, r := range rows {
		channel := topology.Channel{Name: r.Name, SourceAddr: net.JoinHostPort(r.Host, strconv.Itoa(r.Port)), Setup: r.setupSQL()}
		f.Sources = append(f.Sources, topology.ChannelState{Channel: channel, Receives: r.Receiver == topology.On})
	}
	return nil
}

// setupSQL returns the statements that create the channel at another server.
func (r channelRow) setupSQL() string {
	options := []string{"SOURCE_HOST = " + sqltext.String(r.Host), "SOURCE_PORT = " + strconv.Itoa(r.Port),
		"SOURCE_USER = " + sqltext.String(r.User), "SOURCE_PASSWORD = '<password>'"}
	add := func(needed bool, option string) {
		if needed {
			options = append(options, option)
		}
	}
	text := func(option, value string) { add(value != "", option+" = "+sqltext.String(value)) }
	add(r.AutoPosition == "1", "SOURCE_AUTO_POSITION = 1")
	add(r.AutoPosition != "1", "SOURCE_LOG_FILE = '<file>', SOURCE_LOG_POS = <position>")
	add(r.PublicKey == "YES", "GET_SOURCE_PUBLIC_KEY = 1")
	text("SOURCE_PUBLIC_KEY_PATH", r.PublicKeyPath)
	add(r.TLS == "YES", "SOURCE_SSL = 1")
	add(r.TLS != "YES", "SOURCE_SSL = 0") // the default differs between series
	add(r.Verify == "YES", "SOURCE_SSL_VERIFY_SERVER_CERT = 1")
	text("SOURCE_SSL_CA", r.CA)
	text("SOURCE_SSL_CAPATH", r.CAPath)
	text("SOURCE_SSL_CERT", r.Cert)
	text("SOURCE_SSL_KEY", r.Key)
	add(r.Delay > 0, "SOURCE_DELAY = "+strconv.Itoa(r.Delay))
	add(r.ChecksUser != "", "PRIVILEGE_CHECKS_USER = "+r.ChecksUser)
	add(r.RowFormat == "YES", "REQUIRE_ROW_FORMAT = 1")
	add(r.Assign == "LOCAL", "ASSIGN_GTIDS_TO_ANONYMOUS_TRANSACTIONS = LOCAL")
	add(r.Assign == "UUID", "ASSIGN_GTIDS_TO_ANONYMOUS_TRANSACTIONS = "+sqltext.String(r.AssignUUID))

	forChannel := " FOR CHANNEL " + sqltext.String(r.Name)
	statements := "CHANGE REPLICATION SOURCE TO " + strings.Join(options, ", ") + forChannel
	var filters []string
	for _, name := range slices.Sorted(maps.Keys(r.Filters)) {
		filters = append(filters, fmt.Sprintf("%s = (%s)", name, quoteFilterRule(name, r.Filters[name])))
	}
	if len(filters) > 0 {
		statements += "; CHANGE REPLICATION FILTER " + strings.Join(filters, ", ") + forChannel
	}
	return statements
}

// ruleItem matches a database, table or pattern in a FILTER_RULE. The names there are not quoted: "a.t,b.t", or "(from,to)".
var ruleItem = regexp.MustCompile(`[^,()]+`)

// quoteFilterRule quotes the names in a FILTER_RULE as CHANGE REPLICATION FILTER needs them.
func quoteFilterRule(filter, rule string) string {
	return ruleItem.ReplaceAllStringFunc(rule, func(item string) string {
		switch filter {
		case "REPLICATE_WILD_DO_TABLE", "REPLICATE_WILD_IGNORE_TABLE":
			return sqltext.String(item)
		case "REPLICATE_DO_TABLE", "REPLICATE_IGNORE_TABLE":
			return sqltext.Identifier(strings.SplitN(item, ".", 2)...)
		}
		return sqltext.Identifier(item)
	})
}
