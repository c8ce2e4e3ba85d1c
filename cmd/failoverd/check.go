package main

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
	"github.com/failoverd/failoverd/internal/summary"
)

// The exit codes of a Nagios plugin.
const (
	checkOK = iota
	checkWarning
	checkCritical
	checkUnknown
)

// checkStateNames are the names of the Nagios states, indexed by exit code.
var checkStateNames = []string{"OK", "WARNING", "CRITICAL", "UNKNOWN"}

// checkValue is one measured value of a Nagios check, with its thresholds.
type checkValue struct {
	label  string
	of     string  // "PRODUCT:", or "" for the installation
	number float64 // infinite if the value is not known, which counts as the worst case
	unit   string  // "s" or ""
	// warning and critical are Nagios threshold ranges. --warning and --critical override them, unless side marks a secondary value.
	warning, critical string
	side              bool
	// unlisted is true if no kind of problem is about the value, so that its thresholds decide.
	unlisted bool
	// unknown is true if no recent probe gives the value. The state is then UNKNOWN, unless another value alerts.
	unknown bool
	// text is the message that is printed when the value violates a threshold, and with noted also when it does not.
	text  string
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
		return checkUnknown, nil
	case crit.isViolatedBy(r.number):
		return checkCritical, nil
	case warn.isViolatedBy(r.number):
		return checkWarning, nil
	}
	return checkOK, nil
}

// withProblems returns the state of the value and what to say of it, given its state by the thresholds. The list of problems decides
// whether it alerts. The critical threshold only tells CRITICAL from WARNING.
func (r checkValue) withProblems(measured int) (state int, text string) {
	all := r.problems
	switch {
	case r.unlisted && measured != checkOK:
		return measured, r.text
	case measured != checkOK:
		all, text = slices.Concat(all, r.causes), r.text
	case len(all) > 0:
		text = strings.TrimSpace(r.of + " " + all[0].Text)
	}
	switch level := all.Open().Level(); {
	case level == summary.Healthy && len(all) > 0:
		return checkOK, text + acknowledgedNote
	case level == summary.Unknown, r.unknown, level == summary.Healthy && math.IsInf(r.number, 0):
		return checkUnknown, text
	case level == summary.Healthy:
		return checkOK, text
	}
	return max(measured, checkWarning), text
}

const acknowledgedNote = " (acknowledged)"

// checkCommand returns "failoverd check", a Nagios plugin.
func (c *cli) checkCommand() *cobra.Command {
	var warning, critical string
	var timeout time.Duration
	var names []string
	lines := ""
	for _, k := range checks {
		names = append(names, k.name)
		lines += fmt.Sprintf("  %-16s%s\n", k.name, k.about)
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
			ctx, cancel := context.WithTimeout(cmd.Context(), timeout)
			defer cancel()
			status, err := c.fetchCheckStatus(ctx, args, timeout)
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
	return c.withConnectionFlags(cmd)
}

// checkIndex returns the index of the named Nagios check in the list of all checks, or -1.
func checkIndex(name string) int {
	return slices.IndexFunc(checks, func(k nagiosCheck) bool { return k.name == name })
}

// fetchCheckStatus validates the arguments of "check", and fetches the status that the check needs from the watchers.
func (c *cli) fetchCheckStatus(ctx context.Context, args []string, timeout time.Duration) (status api.Status, err error) {
	if len(args) == 0 || len(args) > 2 {
		return status, errors.New("usage: failoverd check NAME [PRODUCT]; --help lists the names")
	}
	at := checkIndex(args[0])
	if at < 0 {
		return status, fmt.Errorf("there is no check %q; --help lists them", args[0])
	}
	if len(args) == 2 && !checks[at].ofProducts {
		return status, fmt.Errorf("check %s is about all products, and takes none", args[0])
	}
	client, err := c.client()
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
	if err := filterProducts(&status, args[1:]); err != nil {
		return status, err
	}
	if checks[at].name != "quorum" && !status.Leads {
		return status, fmt.Errorf("no watcher leads; %s answered and does not know enough alone", status.Watcher)
	}
	return status, nil
}

// runCheck gives each of the check's values a state, and prints the Nagios line, the worst problem first. warning and critical are
// the user's threshold ranges, or "" for the defaults.
func (c *cli) runCheck(args []string, status api.Status, warning, critical string) error {
	name := args[0]
	readings, summary := checks[checkIndex(name)].read(status, len(args) == 2)
	if len(readings) == 0 {
		return c.reportUnknown(args, errors.New(summary))
	}
	said, data := map[int][]string{}, []string{}
	// A leader of an earlier release has no list, and the value of "state" is the list's level already.
	listed := status.Leads && status.Problems != nil && name != "state"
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
		text := r.text
		if listed && (r.side || warning == "" && critical == "") {
			own, text = r.withProblems(own)
		} else if own == checkOK && !r.noted {
			text = ""
		}
		if text != "" {
			said[own] = append(said[own], text)
		}
		data = append(data, r.perfData())
	}
	state, worstFirst := checkOK, []int{checkCritical, checkWarning, checkUnknown, checkOK}
	if i := slices.IndexFunc(worstFirst, func(one int) bool { return len(said[one]) > 0 }); i >= 0 {
		state = worstFirst[i]
		summary = strings.Join(slices.Concat(said[checkCritical], said[checkWarning], said[checkUnknown], said[checkOK]), "; ")
	}
	if a := status.Answering(); name != "quorum" && !a.All() { // it is no reason to alert here
		summary += "; " + a.String()
	}
	return c.printCheckLine(name, state, summary, strings.Join(data, " "))
}

// reportUnknown prints the Nagios state UNKNOWN with err as its reason. args[0], if present, is the name of the check.
func (c *cli) reportUnknown(args []string, err error) error {
	name := "check"
	if len(args) > 0 {
		name = args[0]
	}
	outcome := toExitError(context.Background(), err)
	text := outcome.message
	if answer, ok := errors.AsType[*api.Error](err); ok {
		text = answer.Error()
	}
	return c.printCheckLine(name, checkUnknown, text, "")
}

// printCheckLine prints a Nagios plugin's output line, with data as its performance data, and returns the exit code state as an error. It
// replaces line breaks and "|" in text, because Nagios takes them for the end of the text.
func (c *cli) printCheckLine(name string, state int, text, data string) error {
	text = strings.NewReplacer("\n", " ", "|", "/").Replace(text)
	if data != "" {
		text += " | " + data
	}
	c.printf("%s %s: %s\n", strings.ToUpper(name), checkStateNames[state], text)
	if state == checkOK {
		return nil
	}
	return &exitError{code: state}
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
	if !math.IsInf(r.number, 0) && !r.unknown {
		value = strconv.FormatFloat(math.Round(r.number*1000)/1000, 'f', -1, 64) + r.unit
	}
	return fmt.Sprintf("%s=%s;%s;%s;0", label, value, r.warning, r.critical)
}
