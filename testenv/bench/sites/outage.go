package sites

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/testenv"
	"github.com/failoverd/failoverd/testenv/ledger"
	"github.com/failoverd/failoverd/testenv/sites"
)

// steady is how long the clients write undisturbed before each event.
const steady = 2 * time.Second

// measureSwitches switches back and forth. It fails if a write was lost.
func (d *deployment) measureSwitches(ctx context.Context, n int) error {
	var runs [][]float64
	for range n {
		before := time.Now()
		if err := testenv.Pause(ctx, steady); err != nil {
			return err
		}
		began, rate := time.Now(), float64(len(d.load.Since(before)))/time.Since(before).Seconds()
		if err := command(ctx, d.writing, "switchover shop --yes --to-site "+d.standby.Name); err != nil {
			return err
		}
		d.writing, d.standby = d.standby, d.writing
		if err := d.settle(ctx); err != nil {
			return err
		}
		all := d.load.Since(before)
		runs = append(runs, []float64{ms(all.Outage(began)), ms(sentAt(d.writing, all).Outage(began)), ms(sentAt(d.standby, all).Outage(began)),
			float64(len(all.Errors())), rate})
	}
	printRuns("planned switch | writes stop for, ms | for the new site's clients | for the old site's | errors | writes/s before",
		"%.0f | %.0f | %.0f | %.0f | %.0f", runs)
	verdict, err := ledger.JudgeServer(ctx, d.master(), d.load.Writes())
	if len(verdict.Lost)+len(verdict.Phantom) > 0 {
		return fmt.Errorf("the switches lost %d acknowledged writes, and kept %d refused ones", len(verdict.Lost), len(verdict.Phantom))
	}
	return err
}

// measureFailovers lets the link drop every packet, and opens the standby. The old site rejoins before the next run.
func (d *deployment) measureFailovers(ctx context.Context, n int) error {
	// By then the feed has given up its connection. The runs are spread over as long again, to meet it anywhere in its next attempt.
	const noticed = 5 * time.Second
	var runs [][]float64
	for i := range n {
		if i > 0 {
			if err := d.rejoin(ctx); err != nil {
				return err
			}
		}
		gone := noticed + noticed*time.Duration(i)/time.Duration(n)
		if err := errors.Join(testenv.Pause(ctx, steady), d.link((*testenv.Chain).Cut), testenv.Pause(ctx, gone)); err != nil {
			return err
		}
		began := time.Now()
		if err := command(ctx, d.standby, "failover shop --yes --accept-data-loss --reason benchmark --to-site "+d.standby.Name); err != nil {
			return err
		}
		returned := time.Since(began)
		d.writing, d.standby = d.standby, d.writing
		if err := d.load.AwaitWrites(ctx, d.writing.Name); err != nil {
			return err
		}
		acked := sentAt(d.writing, d.load.Writes()).Acked().Where(func(w ledger.Write) bool { return w.Known.After(began) })
		first := slices.MinFunc(acked, func(a, b ledger.Write) int { return a.Known.Compare(b.Known) })
		runs = append(runs, []float64{ms(first.Known.Sub(began)), ms(returned), gone.Seconds()})
	}
	printRuns("forced failover | from the command to the first write, ms | to the command's end | the link was cut for, s",
		"%.0f | %.0f | %.1f", runs)
	return nil
}

// rejoin makes the site that was cut off the standby.
func (d *deployment) rejoin(ctx context.Context) error {
	if err := d.link((*testenv.Chain).Heal); err != nil {
		return err
	}
	if err := d.standby.Await(ctx, "the fence", func(p api.Product) bool {
		return p.Verdict.Rule == topology.RuleSiteFenced && p.Open == nil && p.Site.FarWriter != "" && p.Site.Hosts.Silence() == ""
	}); err != nil {
		return err
	}
	if err := command(ctx, d.standby, "peer rejoin shop --yes"); err != nil {
		return err
	}
	return d.settle(ctx)
}

// sentAt returns the writes that went through the site's proxy.
func sentAt(s sites.Site, all ledger.Writes) ledger.Writes {
	return all.Where(func(w ledger.Write) bool { return w.Client == s.Name })
}

func ms(d time.Duration) float64 { return d.Seconds() * 1000 }
