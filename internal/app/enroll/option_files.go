package enroll

import (
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/host/capacity"
	"github.com/failoverd/failoverd/internal/mysql/local"
	"github.com/failoverd/failoverd/internal/mysql/variables"
)

// optionFiles is what mysqld would read now, in order. dir has failoverd's files.
type optionFiles struct {
	dir     string
	options []option
}

type option struct {
	// line is as my_print_defaults prints it.
	name, line string
	api.Option
}

// readOptionFiles tells failoverd's options from the host's own. my_print_defaults names no files, so it reads failoverd's once more.
func readOptionFiles(ctx context.Context, launch local.Launch, dir string) (optionFiles, error) {
	f := optionFiles{dir: dir}
	printed, err := launch.PrintOptions(ctx)
	for line := range strings.SplitSeq(printed, "\n") {
		name, value := local.OptionIn(line)
		f.options = append(f.options, option{name, line, api.Option{Value: value, From: api.FromMyCnf}})
	}
	for _, from := range []api.Origin{api.FromFailoverd, api.FromCopy} {
		if err != nil || !exists(f.path(from)) {
			continue
		}
		printed, err = local.Launch{Defaults: []string{"--defaults-file=" + f.path(from)}}.PrintOptions(ctx)
		for line := range strings.SplitSeq(printed, "\n") {
			for i, o := range slices.Backward(f.options) {
				if o.line == line && o.From == api.FromMyCnf {
					f.options[i].From = from
					break
				}
			}
		}
	}
	f.options = slices.DeleteFunc(f.options, func(o option) bool { return o.name == "" })
	return f, err
}

func (f optionFiles) path(from api.Origin) string {
	if from == api.FromCopy {
		return filepath.Join(f.dir, api.CopiedFile)
	}
	return filepath.Join(f.dir, api.FailoverdFile)
}

func (f optionFiles) of(from api.Origin) local.Options {
	options := local.Options{}
	for _, o := range f.options {
		if o.From == from {
			options[o.name] = o.Value
		}
	}
	return options
}

// ownValues returns what mysqld makes of the host's own options. failoverd's files have values as MySQL shows them.
func (f optionFiles) ownValues(ctx context.Context) (local.Options, error) {
	var lines []string
	for _, o := range f.options {
		if o.From == api.FromMyCnf {
			lines = append(lines, o.line)
		}
	}
	values, err := local.ValuesOf(ctx, lines)
	own := f.of(api.FromMyCnf)
	maps.Copy(own, values)
	return own, err
}

// yielding returns the variables in each of failoverd's files that give way to the host's own.
func (f optionFiles) yielding() map[api.Origin][]string {
	own := f.of(api.FromMyCnf)
	text, _ := os.ReadFile(f.path(api.FromCopy)) // most masters have none
	return map[api.Origin][]string{
		api.FromCopy:      own.Yielding(f.of(api.FromCopy), string(text), setSince(writtenAt(f.path(api.FromCopy)), usualOptionFiles...)),
		api.FromFailoverd: slices.DeleteFunc(slices.Clone(variables.Advised), func(name string) bool { return own[name] == "" }),
	}
}

// usualOptionFiles are those with which mysqld begins.
var usualOptionFiles = []string{"/etc/my.cnf", "/etc/mysql/my.cnf"}

// setSince returns the variables that these option files and their includes set, as far as they were written after a time.
func setSince(since time.Time, paths ...string) (names []string) {
	paths = slices.Clone(paths)
	for i := 0; i < len(paths); i++ {
		text, _ := os.ReadFile(paths[i]) // mysqld passes over it too
		isLater := writtenAt(paths[i]).After(since) && !strings.HasPrefix(filepath.Base(paths[i]), "zz-failoverd")
		for line := range strings.Lines(string(text)) {
			paths = append(paths, slices.DeleteFunc(includedBy(line), func(path string) bool { return slices.Contains(paths, path) })...)
			if name, _ := local.OptionIn(line); isLater {
				names = append(names, name)
			}
		}
	}
	return names
}

// includedBy returns the files that a line of an option file includes.
func includedBy(line string) (paths []string) {
	line = strings.TrimSpace(line)
	if dir, is := strings.CutPrefix(line, "!includedir"); is {
		paths, _ = filepath.Glob(filepath.Join(strings.TrimSpace(dir), "*.cnf")) // an odd name gives none
	} else if path, is := strings.CutPrefix(line, "!include"); is {
		paths = []string{filepath.Clean(strings.TrimSpace(path))}
	}
	return paths
}

func writtenAt(path string) time.Time {
	info, err := os.Stat(path)
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

// yield turns the lines of these variables in an option file into comments. The file keeps its time, which setSince needs.
func yield(path string, names []string) error {
	was, err := readFormerContent(path)
	text, at := local.Yield(string(was.Content), names), writtenAt(path)
	if err != nil || text == string(was.Content) {
		return err
	}
	return errors.Join(file{path, text, was.Mode}.replace(was.UID, was.GID), os.Chtimes(path, at, at))
}

// YieldToMyCnf runs before mysqld starts. It takes out of failoverd's option files what gives way to the host's own.
func YieldToMyCnf(ctx context.Context) error {
	f, err := readOptionFiles(ctx, local.Launch{}, optionDir())
	if err != nil || f.dir == "" {
		return err
	}
	for from, names := range f.yielding() {
		err = errors.Join(err, yield(f.path(from), names))
	}
	return err
}

// ReportOptionFiles returns what the next start of the mysqld with this process gets from option files. First it takes the variables in
// handBack out of the copied settings.
func ReportOptionFiles(ctx context.Context, pid int, handBack []string) api.OptionFiles {
	f := optionFiles{dir: optionDir()}
	err := yield(f.path(api.FromCopy), handBack)
	if err == nil {
		f, err = readOptionFiles(ctx, local.LaunchOf(pid), f.dir)
	}
	var own local.Options
	if err == nil {
		own, err = f.ownValues(ctx)
	}
	if err != nil {
		return api.OptionFiles{Error: "its guard fails: " + err.Error(), Memory: capacity.TotalMemory()}
	}
	report := api.OptionFiles{Next: map[string]api.Option{}, Own: map[string]string{}, Memory: capacity.TotalMemory()}
	yielding := f.yielding()
	if hooks, _ := filepath.Glob(unitsDir + "/mysql*.service.d/failoverd-logins.conf"); len(hooks) == 0 { // nothing runs YieldToMyCnf
		clear(yielding)
	}
	for _, o := range f.options {
		if o.From == api.FromMyCnf {
			o.Value = own[o.name]
		}
		o.Value = variables.Visible(o.name, o.Value)
		if o.From == api.FromMyCnf {
			report.Own[o.name] = o.Value
		}
		if !slices.Contains(yielding[o.From], o.name) {
			report.Next[o.name] = o.Option
		}
	}
	return report
}
