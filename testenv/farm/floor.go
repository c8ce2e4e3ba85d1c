package farm

import (
	"bufio"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"
	"golang.org/x/sync/errgroup"
)

// Floor sends the pings and looks of one watcher to the servers of chains, in their order, until ctx ends. It shares no code
// with a watcher: it has no driver and no deadlines, and reads the answers without decoding them.
func Floor(ctx context.Context, addresses []string) error {
	all, ctx := errgroup.WithContext(ctx)
	for i, addr := range addresses {
		all.Go(func() error { return probe(ctx, addr, i%len(seats) == 0) })
	}
	return all.Wait()
}

func probe(ctx context.Context, addr string, master bool) error {
	const every, pingsPerLook = 250 * time.Millisecond, 5
	time.Sleep(rand.N(pingsPerLook * every))
	pings, err := dial(ctx, addr)
	if err != nil {
		return err
	}
	defer pings.conn.Close()
	looks, err := dial(ctx, addr)
	if err != nil {
		return err
	}
	defer looks.conn.Close()
	for n := 0; err == nil && ctx.Err() == nil; n++ {
		if err = pings.ask(mysql.COM_PING); err == nil && n%pingsPerLook == 0 {
			err = looks.ask(mysql.COM_STMT_EXECUTE, 1, 0, 0, 0, 0, 1, 0, 0, 0)
			if master && err == nil {
				err = looks.ask(append([]byte{mysql.COM_QUERY}, events...)...)
			}
		}
		time.Sleep(every - every/10 + rand.N(every/5))
	}
	return err
}

// client is the other end of a wire. It has another account than the probes, so that Looks does not count it.
type client struct{ wire }

func dial(ctx context.Context, addr string) (*client, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp4", addr)
	if err != nil {
		return nil, err
	}
	c := &client{wire{conn: conn, in: bufio.NewReader(conn)}}
	if _, err = c.next(); err == nil { // the greeting
		err = c.ask(fmt.Appendf(make([]byte, beforeName), "%s\x00%c%s", Accounts[1], len(proof), proof)...)
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return c, nil
}

// ask sends a packet, and reads to the end of its answer: an OK, or columns and rows that each end with an EOF.
func (c *client) ask(body ...byte) error {
	c.packet(body...)
	defer func() { c.sequence = 0 }()
	for first, ends := true, 0; ends < 2; first = false {
		switch said, err := c.next(); {
		case err != nil:
			return err
		case said[0] == mysql.ERR_HEADER:
			return fmt.Errorf("%s answered %q", c.conn.RemoteAddr(), said)
		case said[0] == mysql.EOF_HEADER:
			ends++
		case said[0] == mysql.OK_HEADER && first:
			return nil
		}
	}
	return nil
}
