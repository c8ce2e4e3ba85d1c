package products

import (
	"context"
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/cli"
	"github.com/failoverd/failoverd/internal/host/printable"
	"github.com/failoverd/failoverd/internal/summary"
)

// The exit codes of a Nagios plugin.
const (
	CheckOK = iota
	CheckWarning
	CheckCritical
	CheckUnknown
)

// checkStateNames are the names of the Nagios states, indexed by exit code.
var checkStateNames = []string{"OK", "WARNING", "CRITICAL", "UNKNOWN"}

// checkValue is one measured value of a Nagios check, with its thresholds.
type checkValue struct {
	label  string
	of     string  // "PRODUCT:", or "" for the installation
	Number float64 // infinite if the value is not known, which counts as the worst case
	unit   string  // "s" or ""
	// warning and critical are Nagios threshold ranges. --warning and --critical override them, unless side marks a secondary value.
	warning, critical string
	side              bool
	// unlisted is true if no kind of problem is about the value, so that its thresholds decide.
	unlisted bool
	// unknown is true if no recent probe gives the value. The state is then UNKNOWN, unless another value alerts.
	unknown bool
	// Text is the message that is printed when the value violates a threshold, and with noted also when it does not.
	Text  string
	noted bool
	// problems are those of the list that are about this value. causes explain why it violates a threshold, and count only then.
	problems, causes summary.Problems
}

// withThresholds returns the Nagios state of the value by its thresholds alone.
func (r checkValue) withThresholds() (int, error) {
	warn, err := parseRange(r.warning)
	if err != nil {
		return 0, fmt.Errorf("--warning: %w", err)
	}
	crit, err := parseRange(r.critical)
	switch {
	case err != nil:
		return 0, fmt.Errorf("--critical: %w", err)
	case r.unknown:
		return CheckUnknown, nil
	case crit.isViolatedBy(r.Number):
		return CheckCritical, nil
	case warn.isViolatedBy(r.Number):
		return CheckWarning, nil
	}
	return CheckOK, nil
}

// withProblems returns the state of the value and what to say of it, given its state by the thresholds. The list of problems decides
// whether it alerts. The critical threshold only tells CRITICAL from WARNING.
func (r checkValue) withProblems(measured int) (state int, text string) {
	all := r.problems
	switch {
	case r.unlisted && measured != CheckOK:
		return measured, r.Text
	case measured != CheckOK:
		all, text = slices.Concat(all, r.causes), r.Text
	case len(all) > 0:
		text = strings.TrimSpace(r.of + " " + all[0].Text)
	}
	switch level := all.Open().Level(); {
	case level == summary.Healthy && len(all) > 0:
		return CheckOK, text + AcknowledgedNote
	case level == summary.Unknown, r.unknown, level == summary.Healthy && math.IsInf(r.Number, 0):
		return CheckUnknown, text
	case level == summary.Healthy:
		return CheckOK, text
	}
	return max(measured, CheckWarning), text
}

// AcknowledgedNote marks an acknowledged problem in the line of a check.
const AcknowledgedNote = " (acknowledged)"

// CheckCommand returns "failoverd check", a Nagios plugin.
func (c *Commands) CheckCommand() *cobra.Command {
	var warning, critical string
	var timeout time.Duration
	var names []string
	lines := ""
	for _, k := range Checks {
		names = append(names, k.Name)
		lines += fmt.Sprintf("  %-16s%s\n", k.Name, k.about)
	}
	cmd := &cobra.Command{
		Use:   "check NAME [PRODUCT]",
		Short: "Check one thing as a plugin of Nagios or Icinga",
		Long: `Prints one line with performance data, and exits with 0 (OK), 1 (WARNING), 2 (CRITICAL)
or 3 (UNKNOWN), as Nagios, Icinga and others expect.

` + lines + `
A check alerts while status lists a problem of its kind that nobody has acknowledged.
With --warning or --critical, the value decides instead. They take Nagios' ranges, in seconds
for times: 10 alerts above 10, 10: below 10, 10:20 outside of these, @10:20 inside.`,
		ValidArgs: names,
		Args:      cobra.ArbitraryArgs, // a wrong one is UNKNOWN, not CRITICAL
		RunE: func(cmd *cobra.Command, args []string) error {
			if timeout <= 0 {
				return c.reportUnknown(args, errors.New("--timeout must be above 0"))
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), c.Limit(timeout))
			defer cancel()
			status, err := c.fetchCheckStatus(ctx, args, c.Limit(timeout))
			if err != nil {
				return c.reportUnknown(args, err)
			}
			return c.runCheck(args, status, warning, critical)
		},
	}
	cmd.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error { return c.reportUnknown(cmd.Flags().Args(), err) })
	cmd.Flags().StringVarP(&warning, "warning", "w", "", "`range` outside of which the state is WARNING")
	cmd.Flags().StringVarP(&critical, "critical", "c", "", "`range` outside of which the state is CRITICAL")
	cmd.Flags().DurationVarP(&timeout, "timeout", "t", 8*time.Second,
		"how long the watchers may take; Nagios itself waits for a minute, NRPE for 10 s")
	return c.WithConnectionFlags(cmd)
}

// checkIndex returns the index of the named Nagios check in the list of all checks, or -1.
func checkIndex(name string) int {
	return slices.IndexFunc(Checks, func(k nagiosCheck) bool { return k.Name == name })
}

// fetchCheckStatus validates the arguments of "check", and fetches the status that the check needs from the watchers.
func (c *Commands) fetchCheckStatus(ctx context.Context, args []string, timeout time.Duration) (status api.Status, err error) {
	if len(args) == 0 || len(args) > 2 {
		return status, errors.New("usage: failoverd check NAME [PRODUCT]; --help lists the names")
	}
	at := checkIndex(args[0])
	if at < 0 {
		return status, fmt.Errorf("there is no check %q; --help lists them", args[0])
	}
	if len(args) == 2 && !Checks[at].ofProducts {
		return status, fmt.Errorf("check %s is about all products, and takes none", args[0])
	}
	client, err := c.Client()
	if err != nil {
		return status, err
	}
	client.RetryFor, client.AnswerTimeout = min(client.RetryFor, timeout*3/4), timeout/4 // one that hangs leaves time for the others
	client.OnLeaderless = nil                                                            // the one line says it
	status, err = client.Health(ctx)
	switch {
	case err != nil && ctx.Err() != nil:
		return status, fmt.Errorf("%w (the timeout is %s)", err, timeout)
	case err != nil:
		return status, err
	}
	if err := cli.FilterProducts(&status, args[1:]); err != nil {
		return status, err
	}
	if Checks[at].Name != "quorum" && !status.Leads {
		return status, fmt.Errorf("no watcher leads; %s answered and does not know enough alone", status.Watcher)
	}
	return status, nil
}

// runCheck gives each of the check's values a state, and prints the Nagios line, the worst problem first. warning and critical are
// the user's threshold ranges, or "" for the defaults.
func (c *Commands) runCheck(args []string, status api.Status, warning, critical string) error {
	name := args[0]
	readings, summary := Checks[checkIndex(name)].read(status, len(args) == 2)
	if len(readings) == 0 {
		return c.reportUnknown(args, errors.New(summary))
	}
	said, data := map[int][]string{}, []string{}
	listed := status.Leads && status.Problems != nil && name != "state" // the value of "state" is the list's level already
	for _, r := range readings {
		if !r.side && warning != "" {
			r.warning = warning
		}
		if !r.side && critical != "" {
			r.critical = critical
		}
		own, err := r.withThresholds()
		if err != nil {
			return c.reportUnknown([]string{name}, err)
		}
		text := r.Text
		if listed && (r.side || warning == "" && critical == "") {
			own, text = r.withProblems(own)
		} else if own == CheckOK && !r.noted {
			text = ""
		}
		if text != "" {
			said[own] = append(said[own], text)
		}
		data = append(data, r.perfData())
	}
	state, worstFirst := CheckOK, []int{CheckCritical, CheckWarning, CheckUnknown, CheckOK}
	if i := slices.IndexFunc(worstFirst, func(one int) bool { return len(said[one]) > 0 }); i >= 0 {
		state = worstFirst[i]
		summary = strings.Join(slices.Concat(said[CheckCritical], said[CheckWarning], said[CheckUnknown], said[CheckOK]), "; ")
	}
	if a := status.Answering(); name != "quorum" && !a.All() { // it is no reason to alert here
		summary += "; " + a.String()
	}
	return c.printCheckLine(name, state, summary, strings.Join(data, " "))
}

// reportUnknown prints the Nagios state UNKNOWN with err as its reason. args[0], if present, is the name of the check.
func (c *Commands) reportUnknown(args []string, err error) error {
	name := "check"
	if len(args) > 0 {
		name = args[0]
	}
	outcome := cli.ToExitError(context.Background(), err)
	text := outcome.Message
	if answer, ok := errors.AsType[*api.Error](err); ok {
		text = answer.Error()
	}
	return c.printCheckLine(name, CheckUnknown, printable.WithoutSecrets(text), "")
}

// printCheckLine prints a Nagios plugin's output line, with data as its performance data, and returns the exit code state as an error. It
// replaces line breaks and "|" in text, because Nagios takes them for the end of the text.
func (c *Commands) printCheckLine(name string, state int, text, data string) error {
	text = strings.NewReplacer("\n", " ", "|", "/").Replace(text)
	if data != "" {
		text += " | " + data
	}
	c.Printf("%s %s: %s\n", strings.ToUpper(printable.WithoutSecrets(name)), checkStateNames[state], text)
	if state == CheckOK {
		return nil
	}
	return &cli.ExitError{Code: state}
}

// plainLabel matches a label of Nagios performance data that needs no quotes.
var plainLabel = regexp.MustCompile(`^[\w./:-]+$`)

// perfData formats the value as Nagios performance data: 'label'=value[unit];warning;critical;minimum.
func (r checkValue) perfData() string {
	label := strings.ReplaceAll(r.label, "=", "_")
	if !plainLabel.MatchString(label) {
		label = "'" + strings.ReplaceAll(label, "'", "''") + "'"
	}
	value := "U"
	if !math.IsInf(r.Number, 0) && !r.unknown {
		value = strconv.FormatFloat(math.Round(r.Number*1000)/1000, 'f', -1, 64) + r.unit
	}
	return fmt.Sprintf("%s=%s;%s;%s;0", label, value, r.warning, r.critical)
}
