package cli

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// explainWrongArgs makes the error for wrong positional arguments of cmd include its usage line.
func explainWrongArgs(cmd *cobra.Command) {
	check := cmd.Args
	if check == nil {
		return
	}
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if check(cmd, args) == nil {
			return nil
		}
		for n, arg := range slices.Backward(args) {
			if check(cmd, args[:n]) == nil {
				return usageLineError(cmd, unexpectedText(cmd, n, arg))
			}
		}
		names := strings.Fields(strings.ReplaceAll(cmd.Use, "...", ""))[1:] // it begins with the arguments that are needed
		n := len(args) + 1
		for n < len(names) && check(cmd, names[:n]) != nil {
			n++
		}
		return usageLineError(cmd, missingText(names[len(args):n]))
	}
}

// unexpectedText names argument n of cmd, counted from 0. Where a flag asks for a password, the argument may be that password.
func unexpectedText(cmd *cobra.Command, n int, arg string) string {
	text := fmt.Sprintf("unexpected argument %q", arg)
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if secretFlag.MatchString(f.Name) {
			text = fmt.Sprintf("argument %d is unexpected, and not repeated here: --%s takes no secret on the command line", n+1, f.Name)
		}
	})
	return text
}

// secretFlag matches the names of the flags that tell where a secret is.
var secretFlag = regexp.MustCompile(`password|secret|token|key-file|url-file`)

// checkFlagRules returns a usage error if a required flag is missing or flags conflict. Cobra's errors for these have no type, so the
// flags' names are parsed from the error text.
func checkFlagRules(cmd *cobra.Command) error {
	err := cmp.Or(cmd.ValidateRequiredFlags(), cmd.ValidateFlagGroups())
	if err == nil {
		return nil
	}
	m := brokenFlagRule.FindStringSubmatch(err.Error())
	if m == nil {
		return usageLineError(cmd, err.Error())
	}
	flags := strings.Fields(m[1])
	for i, name := range flags {
		flags[i] = "--" + strings.Trim(name, `",`)
	}
	switch m[2] {
	case "not set":
		return usageLineError(cmd, missingText(flags))
	case "is required":
		return usageLineError(cmd, "give "+strings.Join(flags, " or "))
	}
	return usageLineError(cmd, strings.Join(flags, " and ")+" cannot be given together")
}

// brokenFlagRule matches cobra's errors about missing or conflicting flags, and captures the flags' names.
var brokenFlagRule = regexp.MustCompile(`["\[]([^\[\]]+)["\]] (not set|is required|were all set)$`)

// missingText returns "a is missing" or "a and b are missing" for names.
func missingText(names []string) string {
	if len(names) == 1 {
		return names[0] + " is missing"
	}
	return strings.Join(names, " and ") + " are missing"
}

// usageLineError returns a usage error whose hint is the command's usage line.
func usageLineError(cmd *cobra.Command, message string) error {
	return Exitf(ExitUsage, "%s", message).WithHint("usage: %s", cmd.UseLine())
}

// flagError returns the usage error for a flag that could not be parsed. For an unknown flag it suggests similar ones.
func flagError(cmd *cobra.Command, err error) error {
	var suggestions []string
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok && unknown.GetSpecifiedShortnames() == "" {
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if resembles(unknown.GetSpecifiedName(), f.Name) {
				suggestions = append(suggestions, "--"+f.Name)
			}
		})
	}
	hint := didYouMean(suggestions) + fmt.Sprintf("\"%s --help\" lists the flags", cmd.CommandPath())
	return &ExitError{Code: ExitUsage, Message: flagErrorText(err), Hint: hint}
}

// flagErrorText words pflag's error without what may be a password, as in mysql's -pPASSWORD.
func flagErrorText(err error) string {
	if unknown, is := errors.AsType[*pflag.NotExistError](err); is && len(unknown.GetSpecifiedShortnames()) > 1 {
		return fmt.Sprintf("unknown shorthand flag: '%s' in -%[1]s…", unknown.GetSpecifiedName())
	}
	if wrong, is := errors.AsType[*pflag.InvalidValueError](err); is && secretFlag.MatchString(wrong.GetFlag().Name) {
		return "--" + wrong.GetFlag().Name + " does not take that value"
	}
	return err.Error()
}

// UnknownCommand returns a usage error with suggestions if cmd has subcommands and arguments are left over. Otherwise it returns nil.
func UnknownCommand(cmd *cobra.Command, args []string) error {
	if !cmd.HasSubCommands() || len(args) == 0 {
		return nil
	}
	typed := cmp.Or(synonyms[args[0]], args[0])
	suggestions := suggestCommands(typed, cmd.Commands())
	if elsewhere := CommandHints[cmd.Name()+" "+typed]; elsewhere != nil {
		suggestions = nil
		for _, line := range elsewhere {
			suggestions = append(suggestions, "failoverd "+line)
		}
	}
	if len(suggestions) == 0 { // the group may have been left out, as in "failoverd mark-dead"
		for _, group := range cmd.Commands() {
			if !group.Hidden {
				suggestions = append(suggestions, suggestCommands(typed, group.Commands())...)
			}
		}
	}
	if len(suggestions) == 0 { // a top-level name after a group, as in "failoverd watchers status"
		suggestions = suggestCommands(typed, slices.DeleteFunc(slices.Clone(cmd.Root().Commands()), func(other *cobra.Command) bool {
			return other.Name() != typed
		}))
	}
	return &ExitError{Code: ExitUsage, Message: fmt.Sprintf("unknown command %q for %q", args[0], cmd.CommandPath()),
		Hint: didYouMean(suggestions) + fmt.Sprintf("%q lists the commands", listingOf(cmd))}
}

// synonyms maps command names that are common in other programs to failoverd's names for them.
var synonyms = map[string]string{"list": "ls", "rm": "remove", "delete": "remove"}

// CommandHints maps subcommands that users expect, and that do not exist, to the commands that do the job.
var CommandHints = map[string][]string{
	"failoverd ls":   {"status"},
	"server ls":      {"topology", "host ls"},
	"server remove":  {"host remove", "apply"},
	"server restore": {"server rebuild", "backup restore"},
	"watchers ls":    {"watchers"},
	"backup remove":  {"backup prune"},
	"host add":       {"token create", "enroll"},

	"failoverd join":       {"watchers add"},
	"watchers join":        {"watchers add"},
	"failoverd add-server": {"server add"},
	"failoverd dead":       {"server mark-dead"},
	"failoverd raise":      {"server make-candidate"},
	"failoverd dump":       {"backup run"},
	"failoverd snapshot":   {"backup"},
	"failoverd rehearse":   {"switchover --and-back"},
	"failoverd remove":     {"watchers remove", "host remove"},
	"failoverd transfer":   {"watchers transfer"},
	"failoverd recover":    {"watchers recover"},
	"failoverd rebuild":    {"server rebuild"},
	"failoverd drill":      {"backup drill"},
	"failoverd restore":    {"backup restore"},
}

// suggestCommands returns the commands whose names resemble what was typed.
func suggestCommands(typed string, commands []*cobra.Command) []string {
	var suggestions []string
	for _, cmd := range commands {
		if !cmd.Hidden && resembles(typed, cmd.Name()) {
			suggestions = append(suggestions, cmd.CommandPath())
		}
	}
	return suggestions
}

// resembles reports whether typed is the beginning of name, or at most two edits away from it; fewer for a short word.
// Cobra has this comparison, but offers it only for the visible subcommands of a command.
func resembles(typed, name string) bool {
	parent := &cobra.Command{SuggestionsMinimumDistance: min(2, max(0, len(typed)-2))}
	parent.AddCommand(&cobra.Command{Use: name, Run: func(*cobra.Command, []string) {}})
	return typed != "" && len(parent.SuggestionsFor(typed)) > 0
}

func didYouMean(suggestions []string) string {
	if len(suggestions) == 0 {
		return ""
	}
	return `did you mean "` + strings.Join(suggestions, `" or "`) + `"? `
}
