// Package sites measures a product at two sites: what a standby costs the writing site, a planned switch, and a forced failover.
// It must not judge its figures.
package sites

import (
	"context"
	"errors"
	"flag"
	"time"

	"github.com/failoverd/failoverd/testenv/bench/harness"
)

// Flags declares the benchmark's flags.
func Flags(f *flag.FlagSet) harness.Run {
	roundTrip := f.Duration("round-trip", 30*time.Millisecond, "the round trip between the sites")
	pairs := f.Int("pairs", 6, "how often the rate is measured with a standby and with plain replicas")
	burst := f.Duration("burst", 5*time.Second, "how long each rate is measured")
	switches := f.Int("switches", 10, "how many planned switches are measured")
	failovers := f.Int("failovers", 3, "how many forced failovers are measured")
	return func(ctx context.Context, binary string) (err error) {
		d := &deployment{}
		defer func() { err = errors.Join(err, d.close()) }()
		if err := d.start(ctx, binary, *roundTrip); err != nil {
			return err
		}
		if err := d.compareRates(ctx, *pairs, *burst); err != nil {
			return err
		}
		if err := d.startClients(ctx); err != nil {
			return err
		}
		if err := d.measureSwitches(ctx, *switches); err != nil {
			return err
		}
		return d.measureFailovers(ctx, *failovers)
	}
}
