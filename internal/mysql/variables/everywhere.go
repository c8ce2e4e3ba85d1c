package variables

import (
	"cmp"
	"math"
	"math/big"
	"regexp"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/topology"
)

// NameOf returns the variable that an option stands for, however my.cnf spells it.
func NameOf(option string) string {
	name := strings.TrimPrefix(strings.ReplaceAll(strings.ToLower(strings.TrimSpace(option)), "-", "_"), "loose_")
	if name == OptionOf(topology.VarTimeZone) {
		return topology.VarTimeZone
	}
	if IsOldSpelling(name) && !withoutNewSpelling.MatchString(name+"=") {
		return newSpelling.Replace(name)
	}
	return name
}

var (
	newSpelling        = strings.NewReplacer("slave", "replica", "master", "source")
	withoutNewSpelling = anyOf(`rpl_semi_sync_\w+`, `master_info_repository`, `slave_rows_search_algorithms`, `\w+_master_key_\w+`)
	// spelledOut has the words, in capitals, for which MySQL shows other or more words.
	spelledOut = strings.NewReplacer("UTF8MB", "UTF8MB", "UTF8", "UTF8MB3", "ANSI_QUOTES", "ANSI_QUOTES",
		"ANSI", "ANSI,REAL_AS_FLOAT,PIPES_AS_CONCAT,ANSI_QUOTES,IGNORE_SPACE,ONLY_FULL_GROUP_BY",
		"TRADITIONAL", "TRADITIONAL,STRICT_TRANS_TABLES,STRICT_ALL_TABLES,NO_ZERO_IN_DATE,NO_ZERO_DATE,ERROR_FOR_DIVISION_BY_ZERO,"+
			"NO_ENGINE_SUBSTITUTION")
	sizeWithUnit = regexp.MustCompile(`^(\d+)([KMGT])$`)
	switchWords  = map[string]string{"": "ON", "1": "ON", "TRUE": "ON", "ON": "ON", "0": "OFF", "FALSE": "OFF", "OFF": "OFF"}
)

// Unquoted returns a person's value without the blanks and quotes that a line of my.cnf may have around it.
func Unquoted(written string) string {
	written = strings.TrimSpace(written)
	last := len(written) - 1
	if last > 0 && written[0] == written[last] && strings.Contains(`"'`, written[:1]) {
		return written[1:last]
	}
	return written
}

// ValueOf returns a value of the inventory as SET takes it. like is any value that the variable has, and tells a switch.
func ValueOf(written, like string) string {
	upper := strings.ToUpper(written)
	if like == "ON" || like == "OFF" {
		return cmp.Or(switchWords[upper], written)
	}
	size := sizeWithUnit.FindStringSubmatch(upper)
	if size == nil {
		return written
	}
	n, _ := new(big.Int).SetString(size[1], 10)
	return n.Lsh(n, 10*uint(1+strings.Index("KMGT", size[2]))).String()
}

// Gives reports whether the written value gives the one that MySQL shows. It does not know how MySQL rounds.
func Gives(written, shown string) bool {
	written = ValueOf(written, shown)
	if a, b := numberOf(written), numberOf(ValueOf(shown, shown)); a != nil && b != nil {
		return a.Cmp(b) == 0
	}
	words := func(text string) []string {
		text = spelledOut.Replace(strings.ToUpper(strings.TrimSuffix(text, "/")))
		return slices.Compact(slices.Sorted(strings.SplitSeq(text, ",")))
	}
	some, all := words(written), words(shown)
	if strings.Contains(written, "=") { // optimizer_switch keeps the flags that are not written
		return !slices.ContainsFunc(some, func(flag string) bool { return !slices.Contains(all, flag) })
	}
	return slices.Equal(some, all)
}

// IsCut reports whether MySQL has taken another number than the written one, by more than rounding. It does so without an error where
// another variable is the limit, as innodb_io_capacity_max is. The buffer pool is rounded to whole chunks, which can be large.
func IsCut(name, written, shown string) bool {
	want, got := numberOf(ValueOf(written, shown)), numberOf(shown)
	if want == nil || got == nil || name == BufferPool {
		return false
	}
	a, _ := want.Float64()
	b, _ := got.Float64()
	return math.Abs(a-b) > math.Abs(a)/16
}

// IsNumberForWord reports whether a number stands for one of a variable's words, as in binlog_row_image = 0.
func IsNumberForWord(written, shown string) bool {
	return numberOf(ValueOf(written, shown)) != nil && shown != "" && numberOf(shown) == nil
}

// numberOf returns nil for a text that is no number.
func numberOf(text string) *big.Rat {
	if !number.MatchString(text) {
		return nil
	}
	n, _ := new(big.Rat).SetString(text)
	return n
}

// Falls reports whether a limit gets tighter. The master then goes first, so that it logs nothing that a replica refuses.
func Falls(name, from, to string) bool {
	was, now := numberOf(from), numberOf(ValueOf(to, from))
	if was == nil || now == nil {
		return from == "ON" && ValueOf(to, from) == "OFF"
	}
	zeroIsMost := slices.ContainsFunc(All, func(v Variable) bool { return v.Name == name && v.Alike.Has(topology.ZeroIsMost) })
	if zeroIsMost && (was.Sign() == 0 || now.Sign() == 0) {
		return now.Sign() != 0
	}
	return now.Cmp(was) < 0
}

var (
	// promised are the settings of deploy/my.cnf that failoverd's promises need, and the commit delay that it manages.
	promised = anyOf(`(super_)?read_only`, `gtid_mode`, `enforce_gtid_consistency`, `log_bin`, `relay_log(_recovery)?`, `log_replica_updates`,
		`binlog_(format|error_action|transaction_dependency_tracking|group_commit_sync_\w+)`, `replica_(preserve_commit_order|net_timeout)`,
		`performance_schema`, NativeForeignKeys, `sync_binlog`, `innodb_flush_log_at_trx_commit`, `max_connect_errors`,
		`skip_(name_resolve|networking)`)
	// Advised are the other settings of deploy/my.cnf. A line of the site wins over them.
	Advised = []string{"replica_parallel_workers", "binlog_row_metadata"}
)

func classOf(name, value string) Class {
	return Profile{Variables: map[string]string{name: value, topology.VarCharacterSet: Hidden, topology.VarCollation: Hidden}}.ClassOf(name)
}

// IsOwn reports whether a variable belongs to failoverd, or to one server.
func IsOwn(name, value string) bool {
	return promised.MatchString(name+"=") || ofSessions.MatchString(name+"=") || classOf(name, value) == Own
}

// IsDerived reports whether MySQL computes a variable's default from the host, or from other variables.
func IsDerived(name string) bool { return classOf(name, "") == Derived }

// WhyNotEverywhere returns why failoverd does not give this value to all servers, or "".
func WhyNotEverywhere(name, value string) string {
	class := classOf(name, value)
	switch {
	case IsOwn(name, value):
		return "it belongs to failoverd, to one server or to MySQL's version, or is an old spelling"
	case name == topology.VarCharacterSet:
		return "MySQL may not start if it is persisted. Set collation_server, which sets it too"
	case NeedsNewDataDirectory(name):
		return "it needs a new data directory"
	case Shown(name, value) != value:
		return "its statements may hold a secret. Put it into my.cnf"
	case class.WhyNot() != "":
		return "such settings are not spread, because " + class.WhyNot() + ". Set it at each server that needs it"
	}
	return ""
}

// Visible returns a value as a viewer may see it.
func Visible(name, value string) string {
	if isSecret(name, value) {
		return Hidden
	}
	return Shown(name, value)
}
