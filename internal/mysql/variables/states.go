package variables

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/topology"
)

// State is what a server tells of one global variable. It holds no secret.
type State struct {
	Value string
	// Source and Path are VARIABLE_SOURCE and VARIABLE_PATH. Min and Max bound a number, if Min is less.
	Source, Path, Min, Max string
	// Persisted is the value in mysqld-auto.cnf, or nil.
	Persisted *string
	// SetGlobal is true if another account than the reader's is known to have used SET GLOBAL, and nobody has given DEFAULT since.
	SetGlobal bool
}

// statesSQL reads all variables. MySQL 8.0. Privilege: none.
const statesSQL = `SELECT LOWER(VARIABLE_NAME), COALESCE(g.VARIABLE_VALUE, ''), VARIABLE_SOURCE, COALESCE(VARIABLE_PATH, ''),
 COALESCE(MIN_VALUE, ''), COALESCE(MAX_VALUE, ''), p.VARIABLE_VALUE,
 NOT CAST(SET_USER AS BINARY) <=> CAST(SUBSTRING_INDEX(CURRENT_USER(), '@', 1) AS BINARY)
 FROM performance_schema.global_variables g JOIN performance_schema.variables_info USING (VARIABLE_NAME)
 LEFT JOIN performance_schema.persisted_variables p USING (VARIABLE_NAME)`

// ReadStates reads each global variable, by name. State.SetGlobal is read only with digests, which can take a tenth of a second.
func ReadStates(ctx context.Context, server conn.Querier, digests bool) (map[string]State, error) {
	var statements, resets map[string]string
	if digests {
		statements, resets = readStatements(ctx, server)
	}
	all, ofReader := map[string]State{}, conn.SessionSettings()
	var name string
	var s State
	row := []any{&name, &s.Value, &s.Source, &s.Path, &s.Min, &s.Max, &s.Persisted, &s.SetGlobal}
	err := conn.EachRow(ctx, server, statesSQL, row, func() {
		hidesWho := ofReader[name] != "" || strings.HasSuffix(name, "lock_wait_timeout") // SET_USER is the reader's since its login
		s.Value, s.SetGlobal = Visible(name, s.Value), (s.SetGlobal || hidesWho) && statements[name] > resets[name]
		if s.Persisted != nil {
			s.Persisted = new(Visible(name, *s.Persisted))
		}
		// An expiry that the guard has moved to the static variables is listed twice after another SET PERSIST. The running one wins.
		if first := all[name]; first.Persisted == nil || *first.Persisted != s.Value {
			all[name] = s
		}
	})
	return all, err
}

// OutOfRange reports whether MySQL would replace a number by its lowest or highest.
func (s State) OutOfRange(value string) bool {
	n, lowest, highest := numberOf(value), numberOf(s.Min), numberOf(s.Max)
	return n != nil && lowest != nil && highest != nil && lowest.Cmp(highest) < 0 && (n.Cmp(lowest) < 0 || n.Cmp(highest) > 0)
}

// MySQL's errors for a variable that cannot be set in that way, an unknown time zone and an unknown locale.
const errReadOnly, errTimeZone, errLocale = 1238, 1298, 1649

// Check has MySQL check a value, and changes nothing: SET checks all its assignments before it makes one, and the last one here is wrong.
// atStart is true if only a restart gives the value. MySQL checks only the type of such a value.
func Check(ctx context.Context, server Server, s Setting) (atStart bool, err error) {
	wrong, refusal := "lc_messages", uint16(errLocale)
	if s.Name == wrong || s.Name == "lc_time_names" {
		wrong, refusal = topology.VarTimeZone, errTimeZone
	}
	try := func(scope string) error {
		_, err := server.ExecContext(ctx, fmt.Sprintf("SET %s %s = %s, SESSION %s = %s", scope, s.Name, s.SQL(), wrong,
			sqltext.String("failoverd only checks")))
		return err
	}
	err = try("GLOBAL")
	atStart = conn.ErrorNumber(err) == errReadOnly
	if atStart {
		err = try("PERSIST_ONLY")
	}
	if conn.ErrorNumber(err) == refusal {
		return atStart, nil
	}
	return atStart, err
}

// ErrKeptUntilStart means that a variable is no longer persisted, but SET has refused the value that it is to have.
var ErrKeptUntilStart = errors.New("it keeps its value until the next start")

// HandBack removes a variable's persisted value. With now, a variable that needs no restart also gets value, or for nil MySQL's default.
func HandBack(ctx context.Context, server Server, name string, now bool, value *string) error {
	if _, err := server.ExecContext(ctx, "RESET PERSIST IF EXISTS `"+name+"`"); err != nil || !now {
		return err
	}
	statement := fmt.Sprintf(setGlobalSQL, name, "DEFAULT")
	if value != nil {
		statement = Statement(topology.Assignment{Name: name, Value: *value})
	}
	_, err := server.ExecContext(ctx, statement)
	switch conn.ErrorNumber(err) {
	case errReadOnly:
		return nil
	case 0:
		return err
	}
	return fmt.Errorf("%w: %w", ErrKeptUntilStart, err)
}
