package dump

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// readObjects reads views, routines, triggers and events. Their text is not converted: it is in the character set of the client that
// created them.
func readObjects(ctx context.Context, s *session) (out []snapshot.Object, err error) {
	for _, list := range []struct {
		what, query string
		ordered     bool // the query's order has a meaning
	}{{"views", viewsSQL, false}, {"routines", routinesSQL, false}, {"triggers", triggersSQL, true}, {"events", eventsSQL, false}} {
		rows, err := s.rows(ctx, list.query)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", list.what, err)
		}
		if !list.ordered {
			slices.SortFunc(rows, slices.Compare) // by kind, so functions first, and by name
		}
		for _, row := range rows {
			o := snapshot.Object{Kind: row[0], Database: row[1], Name: row[2], Asleep: row[0] == "event" && row[3] == "1"}
			if err := readDefinition(ctx, s, &o); err != nil {
				return nil, fmt.Errorf("%s %s.%s: %w", o.Kind, o.Database, o.Name, err)
			}
			out = append(out, o)
		}
	}
	return out, nil
}

// readDefinition fills in o from the result of SHOW CREATE, whose first column is the name.
func readDefinition(ctx context.Context, s *session, o *snapshot.Object) error {
	row, err := s.row(ctx, fmt.Sprintf(createObjectSQL, strings.ToUpper(o.Kind), sqltext.Identifier(o.Database, o.Name)))
	if err != nil {
		return err
	}
	switch o.Kind {
	case "view":
		o.Create, o.Charset, o.Collation = row[1], row[2], row[3]
	case "event":
		o.SQLMode, o.TimeZone, o.Create, o.Charset, o.Collation, o.DatabaseCollation = row[1], row[2], row[3], row[4], row[5], row[6]
	default:
		o.SQLMode, o.Create, o.Charset, o.Collation, o.DatabaseCollation = row[1], row[2], row[3], row[4], row[5]
	}
	if o.Create == "" {
		return errNotShown
	}
	if o.Kind != "event" {
		o.Proof = snapshot.Fingerprint(o.Create)
	}
	return nil
}

// errNotShown says that SHOW CREATE hides the text of a view or stored program from the backup account.
var errNotShown = errors.New("its definition is not shown to this account")
