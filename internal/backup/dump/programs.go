package dump

import (
	"context"
	"errors"
	"fmt"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// unknownVariable is MySQL's error ER_UNKNOWN_SYSTEM_VARIABLE.
const unknownVariable = 1193

// recordUnknownVariables records a defect for each stored program that names a system variable which went with an upgrade or a plugin. The
// server keeps and shows such a program, but neither loads nor creates it. A syntax error is no defect: an upgrade refuses to leave one, so
// it would rather be a misprint of SHOW CREATE.
func recordUnknownVariables(ctx context.Context, s *session, objects []snapshot.Object) (err error) {
	mode := ""
	defer func() {
		if mode != "" {
			err = errors.Join(err, s.exec(ctx, fmt.Sprintf(setModeSQL, "''")))
		}
	}()
	for i, o := range objects {
		if o.Kind == "view" {
			continue
		}
		if o.SQLMode != mode {
			if err := s.exec(ctx, fmt.Sprintf(setModeSQL, sqltext.String(o.SQLMode))); err == nil {
				mode = o.SQLMode
			} else if errorNumber(err) == 0 {
				return err
			}
		}
		// The session has no default database, and must get none: SHOW CREATE prints names by it.
		switch err := s.parse(ctx, sqltext.InDatabase(o.Create, o.Kind, o.Database)); {
		case errorNumber(err) == unknownVariable:
			objects[i].Defect = snapshot.Defect(err.Error())
		case err != nil && errorNumber(err) == 0:
			return fmt.Errorf("%s: %w", o.Subject(), err)
		}
	}
	return nil
}
