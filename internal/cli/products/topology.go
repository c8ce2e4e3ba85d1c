package products

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/api/console"
	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/topology"
)

// TopologyCommand returns the command "topology".
func (c *Commands) TopologyCommand() *cobra.Command {
	var output cli.Format
	cmd := &cobra.Command{
		Use:   "topology [PRODUCT...]",
		Short: "The servers as a tree: who replicates from whom",
		Long: `The servers of each product as a tree by replication, as it is and not as it should be.
"acks" marks a semi-sync replica. The epoch goes up by one with each new master.`,
		ValidArgsFunction: c.CompleteProducts,
		RunE: c.WithClient(func(ctx context.Context, client *api.Client, only []string) error {
			status, err := client.Status(ctx, false)
			if err != nil {
				return err
			}
			if err := cli.FilterProducts(&status, only); err != nil {
				return err
			}
			if output != cli.AsTable {
				return c.Encode(output, status.Products)
			}
			for i, p := range status.Products {
				if i > 0 {
					c.Println()
				}
				c.printTree(p)
			}
			return nil
		}),
	}
	cli.AddFormatFlag(cmd, &output)
	return c.WithConnectionFlags(cmd)
}

// printTree prints a heading for the product, and its servers as a replication tree.
func (c *Commands) printTree(p api.Product) {
	c.Printf("%s  %s, epoch %d, %s\n", c.Paint(console.Bold, p.Name), p.Mode, p.Epoch,
		c.Paint(LevelStyles[p.Level()], console.Verdict(p.Verdict)))
	if p.Site != nil {
		c.Say("site "+p.Site.Name+": ", p.Site.Text())
	}
	b := replicationTree{product: p, printed: map[string]bool{}}
	b.addAll()
	c.PrintTable(b.table)
}

// replicationTree lays a chain out as a tree. Every server is printed once, even if links form a ring.
type replicationTree struct {
	product api.Product
	table   cli.Table
	printed map[string]bool
}

// addAll adds all servers to the tree, starting from the master and other servers without a source.
func (b *replicationTree) addAll() {
	for _, s := range b.product.Servers {
		if s.Seat == topology.Master || b.source(s) == "" {
			b.add(s, "", "")
		}
	}
	for _, s := range b.product.Servers { // rings
		b.add(s, "", "")
	}
}

// source is the name of the server that s really replicates from. It is empty when that server is not in the chain.
func (b *replicationTree) source(s api.Server) string {
	if s.Facts == nil || s.Facts.Link == nil {
		return ""
	}
	for _, other := range b.product.Servers {
		if other.Addr() == s.Facts.Link.SourceAddr {
			return other.Name
		}
	}
	return ""
}

// add adds a row for s and then rows for its replicas. mark is the tree prefix of the row of s, and below is that of the replicas' rows.
func (b *replicationTree) add(s api.Server, mark, below string) {
	if b.printed[s.Name] {
		return
	}
	b.printed[s.Name] = true
	b.table.Row(append([]cli.Cell{cli.Styled(mark+s.Name, console.Bold)}, serverCells(b.product, s, b.source(s))...)...)
	var replicas []api.Server
	for _, other := range b.product.Servers {
		if b.source(other) == s.Name && !b.printed[other.Name] && other.Seat != topology.Master {
			replicas = append(replicas, other)
		}
	}
	for i, replica := range replicas {
		if i == len(replicas)-1 {
			b.add(replica, below+"└─ ", below+"   ")
		} else {
			b.add(replica, below+"├─ ", below+"│  ")
		}
	}
}

// serverCells returns a server's table cells for "failoverd topology". source names the server that it really replicates from.
func serverCells(p api.Product, s api.Server, source string) []cli.Cell {
	zone, lag := "", ""
	if s.Zone != "" {
		zone = "zone " + s.Zone
	}
	if s.Seat != topology.Master && s.Up {
		lag = "lag " + p.LagText(s)
	}
	up := cli.Styled("up", console.Good)
	if s.Stuck {
		up = cli.Styled("stuck", console.Bad)
	} else if !s.Up {
		up = cli.Styled("down", console.Bad)
	}
	remarks, style := serverNotes(s, source)
	if s.Seat == topology.Master && s.Up && p.Site != nil && p.Site.FeedSource != "" {
		remarks += ", fed from " + p.Site.FeedSource
	}
	return []cli.Cell{cli.Plain(string(s.Seat)), cli.Plain(s.Addr()), cli.Plain(zone), up, cli.Styled(lag, lagStyle(p, s)),
		cli.Styled(remarks, style)}
}

// serverNotes returns the last column of "failoverd topology" for a server, such as "writable" or "acks", and its colour. source names the
// server that s really replicates from.
func serverNotes(s api.Server, source string) (string, console.Style) {
	var words []string
	look := console.Plain
	add := func(st console.Style, format string, args ...any) {
		words = append(words, fmt.Sprintf(format, args...))
		if look != console.Bad && st != console.Plain {
			look = st
		}
	}
	switch {
	case s.Standing == topology.Maintenance:
		add(console.Warn, "%s, %s", s.Why, cli.UntilText(s.Until, "--end"))
	case s.Standing != topology.In && s.Standing != "":
		add(console.Bad, "%s: %s", s.Standing, s.Why)
	}
	if s.Delay > 0 {
		add(console.Plain, "delay: %s", s.Delay)
	} else if s.Promote != "" {
		add(console.Plain, "promote: %s", s.Promote)
	}
	for _, u := range s.Unmet {
		if u.Requirement == topology.ReqOlderSeries {
			add(console.Plain, "fallback")
		} else if !u.Chosen() {
			add(console.Warn, "fails %s", u.Requirement)
		}
	}
	if !s.Up {
		add(console.Bad, "%s", s.Contacts)
		return strings.Join(words, ", "), look
	}
	if s.Facts == nil {
		return strings.Join(words, ", "), look
	}
	switch {
	case s.Seat == topology.Master && s.Facts.ReadOnly && s.Standby:
		add(console.Plain, "read-only")
	case s.Seat == topology.Master && s.Facts.ReadOnly:
		add(console.Bad, "read-only")
	case s.Seat == topology.Master && !s.Standby:
		add(console.Plain, "writable")
	case s.Seat == topology.Master && s.Exercise:
		add(console.Warn, "open for tests")
	case !s.Facts.ReadOnly:
		add(console.Bad, "must not be writable")
	}
	if s.Acker {
		add(console.Plain, "acks")
	}
	link := s.Facts.Link
	switch {
	case s.Seat == topology.Master:
	case link == nil:
		add(console.Bad, "no source")
	case source == "":
		add(console.Bad, "follows %s, not of this chain", link.SourceAddr)
	case source != s.Source && s.Source != "":
		add(console.Warn, "should follow %s", s.Source)
	}
	if link != nil && s.Seat != topology.Master && (link.IO != topology.On || link.SQL != topology.On) {
		add(console.Bad, "IO %s, SQL %s", link.IO, link.SQL)
	}
	return strings.Join(words, ", "), look
}
