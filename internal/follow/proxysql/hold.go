package proxysql

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/follow/wire"
	"github.com/failoverd/failoverd/internal/host/retry"
	"github.com/failoverd/failoverd/internal/publish"
)

const (
	// holdMark and a Unix time are appended to a held writer's comment. They distinguish a hold from an operator's OFFLINE_SOFT, and let
	// any follower end an expired hold.
	holdMark = " #failoverd holds until "
	// commentWithoutMark is the SQL for a comment without the mark, and clock that for ProxySQL's own time.
	commentWithoutMark = "substr(comment, 1, instr(comment || '" + holdMark + "', '" + holdMark + "') - 1)"
	clock              = "strftime('%s','now')"
	// idlePollInterval is the pause between two polls of the connections in use.
	idlePollInterval = 5 * time.Millisecond
)

// Hold makes the product's clients wait during a switchover. It sets the writer OFFLINE_SOFT: open transactions continue, and other
// statements wait for a server. Neither a hold nor its release enables an OFFLINE_HARD server, so they cannot undo a failover.
func (c *Config) Hold(ctx context.Context, d *publish.Document, product string) (release func(context.Context) error, err error) {
	named := c.hostgroupsOf(product)
	if len(named) == 0 || d.Products[product].Writer == nil {
		return nil, nil
	}
	a, err := c.connect(ctx)
	if err != nil {
		return nil, err
	}
	defer a.close()
	groups, err := a.managedGroups(ctx, named, d)
	if err != nil {
		return nil, err
	}
	g := groups[0]
	release = func(ctx context.Context) error {
		a, err := c.connect(ctx)
		if err != nil {
			return err
		}
		defer a.close()
		return a.run(ctx, g.releaseSQL(g.master), loadServers)
	}
	if err := a.run(ctx, g.holdSQL(), loadServers); err != nil {
		return release, err
	}
	return release, a.awaitIdle(ctx, g)
}

// holdSQL returns the statement that sets the writer OFFLINE_SOFT for a switchover, and puts the deadline of that pause into its comment.
func (g group) holdSQL() string {
	return fmt.Sprintf("UPDATE mysql_servers SET status='%s', comment=%s || '%s' || (%s + %d) WHERE %s AND UPPER(status)<>'%s'",
		offlineSoft, commentWithoutMark, holdMark, clock, wire.HoldLimit/time.Second, g.whereSQL(g.master), offlineHard)
}

// releaseSQL returns the statement that ends a switchover hold: it removes holdMark from the server's comment, and sets the server ONLINE
// if it is still held.
func (g group) releaseSQL(s address) string {
	return fmt.Sprintf("UPDATE mysql_servers SET status=CASE status WHEN '%s' THEN '%s' ELSE status END, comment=%s "+
		"WHERE %s AND instr(comment, '%s') > 0", offlineSoft, online, commentWithoutMark, g.whereSQL(s), holdMark)
}

// awaitIdle polls ProxySQL until no connection to the group's writer is in use. It fails if ctx ends first.
func (a *admin) awaitIdle(ctx context.Context, g group) error {
	query := fmt.Sprintf("SELECT ConnUsed FROM stats_mysql_connection_pool WHERE hostgroup=%d AND srv_host=%s AND srv_port=%d", g.id,
		quote(g.master.host), g.master.port)
	for {
		used, err := queryColumn[int64](ctx, a, query)
		if err == nil && !slices.ContainsFunc(used, func(n int64) bool { return n > 0 }) {
			return nil
		}
		if err != nil && ctx.Err() == nil {
			return err
		}
		if !retry.Sleep(ctx, idlePollInterval) {
			return fmt.Errorf("%s still has connections in use, hostgroup %d", g.master, g.id)
		}
	}
}

// markedRow is a mysql_servers row whose comment says that failoverd has paused the server for a switchover.
type markedRow struct {
	in        serverTable // the copy of mysql_servers that has the row
	hostgroup int
	server    address
	until     int64 // when the pause expires, in Unix seconds
}

// parseHoldDeadline reads from a server's comment when its pause for a switchover expires, in Unix seconds. marked is false if the comment
// names no pause.
func parseHoldDeadline(comment string) (until int64, marked bool) {
	_, end, marked := strings.Cut(comment, holdMark)
	until, _ = strconv.ParseInt(end, 10, 64) // 0 is long ago
	return until, marked
}

// markActiveHolds gives the status "held" to each row whose pause for a switchover has not expired. A deadline too far ahead counts as
// expired: the clock was set back.
func (a *admin) markActiveHolds(ctx context.Context, marks []markedRow) error {
	if len(marks) == 0 {
		return nil
	}
	return a.forEachRow(ctx, "SELECT "+clock+" AS now", func(scan func(...any) error) error {
		var now int64
		if err := scan(&now); err != nil {
			return err
		}
		for _, m := range marks {
			left := time.Duration(m.until-now) * time.Second
			if m.in[m.hostgroup][m.server] == offlineSoft && left >= 0 && left <= wire.HoldLimit {
				m.in[m.hostgroup][m.server] = held
			}
		}
		return nil
	})
}
