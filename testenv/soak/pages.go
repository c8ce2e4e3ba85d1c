package soak

import (
	"context"
	"fmt"

	"github.com/failoverd/failoverd/testenv"
)

// The table pages makes the snapshots store deltas of several pieces: each rewrite changes a third of its 7 MB. The same
// transaction adds a row to rewrites, so a server alone tells which version each page must have.
const (
	pageCount = "3600"
	pageBody  = "RPAD('', 2000, SHA2(CONCAT(n, '/', version), 256))"
	pagesSQL  = "CREATE TABLE shop.rewrites (version INT PRIMARY KEY); " +
		"CREATE TABLE shop.pages (name VARCHAR(20) PRIMARY KEY, n INT, version INT, body TEXT); " +
		"INSERT /*+ SET_VAR(cte_max_recursion_depth = 1M) */ INTO shop.pages WITH RECURSIVE s (n, version) AS " +
		"(SELECT 1, 0 UNION ALL SELECT n + 1, 0 FROM s WHERE n < " + pageCount + ") " +
		"SELECT CONCAT('page ', n), n, version, " + pageBody + " FROM s"
	rewriteSQL = "BEGIN; SELECT COUNT(*) + 1 INTO @version FROM shop.rewrites; INSERT INTO shop.rewrites VALUES (@version); " +
		"UPDATE shop.pages SET version = @version, body = " + pageBody + " WHERE n % 3 = @version % 3; COMMIT"
	rightPagesSQL = "SELECT CONCAT(COALESCE(SUM(body = " + pageBody + " AND version = " +
		"(SELECT COALESCE(MAX(r.version), 0) FROM shop.rewrites r WHERE r.version % 3 = n % 3)), 0), ' of ', COUNT(*)) FROM shop.pages"
)

// writeThrough runs statements at a master, and waits until the dump slave has them.
func (d *deployment) writeThrough(ctx context.Context, s *testenv.Server, statements string) error {
	if err := asRoot(ctx, s, statements); err != nil {
		return err
	}
	executed, err := s.Executed(ctx)
	if err != nil {
		return err
	}
	return d.stage.Chain.At(dump).AwaitApplied(ctx, executed)
}

// rewritePages changes megabytes, and has a snapshot taken.
func (r *round) rewritePages(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stepAtMost)
	defer cancel()
	if err := r.writeThrough(ctx, r.inSeat(master), rewriteSQL); err != nil {
		return err
	}
	return r.snapshot(ctx, nil)
}

// checkPages fails unless a server has each page in the version of its last rewrite.
func checkPages(ctx context.Context, s *testenv.Server) error {
	right, err := column(ctx, s, rightPagesSQL)
	if err == nil && right[0] != pageCount+" of "+pageCount {
		err = fmt.Errorf("it exits 0, and %s pages are right; the master had %s", right[0], pageCount)
	}
	return err
}
