package snapshot

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
	"github.com/failoverd/failoverd/testenv/bench/harness"
)

// undo takes back an UPDATE of 100 rows, beside another program, and one of all rows. Writers change the same table meanwhile.
func undo(ctx context.Context, o options) error {
	p, err := newProduct(ctx, o, "undo")
	if err != nil {
		return err
	}
	defer p.close()
	err = errors.Join(p.configure("every: 24h"), p.exec(ctx, "CREATE DATABASE bench", "CREATE TABLE bench.accounts (id BIGINT PRIMARY KEY, "+
		"email VARCHAR(100) NOT NULL UNIQUE, name CHAR(32), plan VARCHAR(20), logins INT DEFAULT 0, at TIMESTAMP NULL ON UPDATE NOW())"))
	for at := 0; at < o.rows && err == nil; at += shopBlock {
		err = p.exec(ctx, fmt.Sprintf("INSERT INTO bench.accounts (id, email, name, plan) SELECT i + %[1]d, "+
			"CONCAT(1e8 + i + %[1]d, '@example.com'), MD5(i), 'pro' "+
			"FROM JSON_TABLE(CONCAT('[', REPEAT('0,', %d), '0]'), '$[*]' COLUMNS (i FOR ORDINALITY)) j", at, shopBlock-1))
	}
	if err = errors.Join(err, p.exec(ctx, "FLUSH BINARY LOGS")); err == nil {
		_, err = p.timed(ctx, nameSnapshot, nil, o.failoverd, "backup", "run", "--once")
	}
	if err != nil {
		return err
	}
	_, stop, err := background(ctx, nil, o.failoverd, "backup", "run", "-c", p.config())
	if err != nil {
		return err
	}
	defer stop()
	table, programs := harness.NewTable("rows | program | seconds | longest wait of a writer, s | peak memory, MB"), []string{o.failoverd}
	defer func() { fmt.Print(table) }()
	if o.other != "" {
		programs = append(programs, o.other)
	}
	for run := range o.repeats * len(programs) {
		program := programs[(run+run/len(programs))%len(programs)]
		if err := p.undoAmongWriters(ctx, table, program, 100, fmt.Sprintf("id %% %d = 1", o.rows/100)); err != nil {
			return err
		}
	}
	return p.undoAmongWriters(ctx, table, o.failoverd, o.rows, "TRUE")
}

func (p *product) undoAmongWriters(ctx context.Context, table *harness.Table, program string, rows int, where string) error {
	var sets [2]gtidset.Set
	for i, statement := range []string{"DO 0", "UPDATE bench.accounts SET plan = 'free' WHERE " + where} {
		err := p.exec(ctx, statement)
		executed, unread := p.server.Executed(ctx)
		if err := errors.Join(err, unread); err != nil {
			return err
		}
		sets[i], _ = gtidset.Parse(strings.ReplaceAll(executed, "\n", "")) // a wrong one fails the undo
	}
	writing, quiet := context.WithCancel(ctx)
	defer quiet()
	var all errgroup.Group
	waits := make([]time.Duration, 4)
	for w := range waits {
		all.Go(func() (err error) {
			for ; writing.Err() == nil && err == nil; <-time.After(20 * time.Millisecond) {
				began := time.Now()
				err = p.exec(ctx, fmt.Sprint("UPDATE bench.accounts SET logins = logins + 1 WHERE id = ", 2*rand.IntN(p.options.rows/2)))
				waits[w] = max(waits[w], time.Since(began))
			}
			return err
		})
	}
	<-time.After(3*time.Second + time.Duration(rows)*3*time.Microsecond) // it is stored by then
	took, err := p.timed(ctx, "undo", nil, "env", "FAILOVERD_RESTORE_PASSWORD="+filler.Password, program, "undo", "bench",
		sets[1].Minus(sets[0]).String(), "--into", p.server.Addr(), "--user", filler.User, "--yes")
	quiet()
	err = errors.Join(err, all.Wait())
	table.Rowf("%d | %s | %.2f | %.2f | %.0f", rows, filepath.Base(program), took.seconds,
		harness.Percentile(waits, 100).Seconds(), took.peakMB)
	return err
}
