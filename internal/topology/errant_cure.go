package topology

import (
	"fmt"
	"strings"

	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// maxEmptyTransactions is the largest number of empty transactions that a person is asked to paste.
const maxEmptyTransactions = 100

// ErrantCure says how a replica with these errant transactions can still enter a chain. It leaves their changes where they are.
func ErrantCure(errant gtidset.Set) string {
	if errant.Count() > maxEmptyTransactions {
		return "save what you need of them with mysqlbinlog --include-gtids, give this server a new data directory, and enroll it empty"
	}
	var sql strings.Builder
	for gtid := range errant.Each() {
		fmt.Fprintf(&sql, "SET gtid_next = '%s'; BEGIN; COMMIT; ", gtid)
	}
	return "at the master: " + sql.String() + "SET gtid_next = AUTOMATIC"
}

// ErrantCureCaveat says what a person must know before ErrantCure.
const ErrantCureCaveat = "Empty transactions under the same GTIDs copy none of these changes, so first see that no other server needs them"
