package topology

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
)

// applierFaults and receiverFaults have a few words for the usual errors of the replication threads, by their numbers in the MySQL Error
// Message Reference. Several have a second number in the error log.
var (
	applierFaults = faultsByNumber(map[string][]int{
		"duplicate key":                       {1022, 1062, 1586},
		"missing row":                         {1032},
		"missing table":                       {1051, 1146},
		"missing database":                    {1008, 1049},
		"missing column or index":             {1054, 1091},
		"a table exists already":              {1050},
		"a database exists already":           {1007},
		"a column or index exists already":    {1060, 1061},
		"broken foreign key":                  {1216, 1217, 1451, 1452},
		"different column type":               {1677, 13146},
		"lock wait timeout":                   {1205},
		"deadlock":                            {1213},
		"no space left":                       {1021, 1114},
		"an account is missing or exists":     {1133, 1396},
		"a plugin is not loaded":              {1524},
		"its relay log cannot be read":        {1380, 1594, 1872, 13121, 13124},
		"a transaction is too large to apply": {1153, 1197, 1864},
	})
	receiverFaults = faultsByNumber(map[string][]int{
		"its login is refused":                  {1045, 1130, 2061, 3118},
		"its source has too many connections":   {1040},
		"no connection to its source":           {2003, 2005, 2013},
		"TLS fails":                             {2026},
		"its source cannot send the binary log": {1236, 13114},
		"its relay log cannot be written":       {1595, 13122},
	})
)

func faultsByNumber(numbers map[string][]int) map[int]string {
	out := map[int]string{}
	for words, all := range numbers {
		for _, n := range all {
			out[n] = words
		}
	}
	return out
}

// failedTable finds the table in an applier's error. performance_schema has it in no column.
var failedTable = regexp.MustCompile(`(?:event on table |[Tt]able ')([^;'\n]{1,129})[;']`)

// ApplierFault says in a few words, without row values, why the applier has stopped, such as "duplicate key in shop.customers".
func (l Link) ApplierFault() string {
	fault := describeThreadError(l.SQLError, applierFaults)
	message, _, _ := strings.Cut(l.SQLError, "Query: ")
	switch table := failedTable.FindStringSubmatch(message); {
	case table == nil:
		return fault
	case strings.HasSuffix(fault, "table") || strings.HasSuffix(fault, "already"):
		return fault + " (" + table[1] + ")"
	default:
		return fault + " in " + table[1]
	}
}

// ReceiverFault says in a few words why the receiver gets nothing.
func (l Link) ReceiverFault() string { return describeThreadError(l.IOError, receiverFaults) }

// describeThreadError takes the number from the start of a thread's error, where the probes of every release put it.
func describeThreadError(text string, faults map[int]string) string {
	var number int
	switch _, err := fmt.Sscanf(text, "error %d", &number); {
	case text == "":
		return "no error yet"
	case err != nil:
		return "an error"
	}
	return cmp.Or(faults[number], fmt.Sprintf("error %d", number))
}
