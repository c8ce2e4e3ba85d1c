package cli

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/failoverd/failoverd/internal/host/duration"
)

// acceptDays makes every duration flag of cmd accept days, such as 30d.
func acceptDays(cmd *cobra.Command) {
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if f.Value.Type() != "duration" {
			return
		}
		f.Value = durationFlag{f.Value}
		if f.DefValue == "0s" {
			f.DefValue = "0" // the help leaves out a default of zero only in this form
		}
	})
}

// durationFlag wraps a pflag duration value so that it also accepts days, such as 30d.
type durationFlag struct{ pflag.Value }

// Set parses a duration, which may be given in days, and stores it in the flag.
func (f durationFlag) Set(text string) error {
	d, err := duration.Parse(text)
	if err != nil {
		return err
	}
	return f.Value.Set(d.String())
}
