package cli

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/failoverd/failoverd/internal/host/systemd"
)

// firstSetupFailure is the lowest exit code with which systemd says that it could not set a process up (systemd.exec(5)).
const firstSetupFailure = 200

// CheckAsUnit runs a checking command again as the named systemd service would run: with its user, credentials, environment and sandbox.
// checked is false if there is no such service, or it reads another file than config. The caller must then check by itself.
func (c *Kit) CheckAsUnit(cmd *cobra.Command, name, config string) (checked bool, err error) {
	if systemd.InTrial() {
		return false, nil
	}
	service, err := systemd.Load(cmd.Context(), name)
	if errors.Is(err, systemd.ErrNoService) || err == nil && !ReadsConfig(service.Command, cmd, config) {
		return false, nil
	}
	if err == nil {
		err = systemd.CanTry()
	}
	if err != nil {
		fmt.Fprintf(c.Err, "failoverd: this is checked with your rights, not with those of the unit %s: %v\n", name, err)
		return false, nil
	}
	switch code, err := service.Try(cmd.Context(), GivenFlags(cmd), Unfiltered(c.Out), Unfiltered(c.Err)); {
	case err != nil:
		return true, err
	case code >= firstSetupFailure:
		return true, Exitf(ExitFailed, "systemd cannot set up the unit %s (status %d)", name, code).
			WithHint("\"journalctl -u '%s-check-*' -n 5\" names the cause, such as a file of LoadCredential= that is missing", name)
	case code != ExitDone:
		return true, (&ExitError{Code: code}).
			WithHint("this ran with the user, credentials and sandbox of the unit; \"systemctl cat %s\" shows them, and what its files need", name)
	}
	return true, nil
}

// ReadsConfig reports whether line, a systemd unit's command line, uses the configuration file config, explicitly or as cmd's default.
func ReadsConfig(line []string, cmd *cobra.Command, config string) bool {
	if len(line) == 0 || filepath.Base(line[0]) != cmd.Root().Name() {
		return false
	}
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.ParseErrorsAllowlist.UnknownFlags = true
	theirs := flags.StringP("config", "c", cmd.Flag("config").DefValue, "")
	ours, err := filepath.Abs(config)
	return err == nil && flags.Parse(line[1:]) == nil && filepath.Clean(*theirs) == ours
}

// GivenFlags returns the flags that the user gave on the command line, except for --config.
func GivenFlags(cmd *cobra.Command) (args []string) {
	cmd.Flags().Visit(func(f *pflag.Flag) {
		values := []string{f.Value.String()}
		if list, ok := f.Value.(pflag.SliceValue); ok {
			values = slices.Clone(list.GetSlice())
		}
		for _, value := range values {
			if f.Name != "config" {
				args = append(args, "--"+f.Name+"="+value)
			}
		}
	})
	return args
}
