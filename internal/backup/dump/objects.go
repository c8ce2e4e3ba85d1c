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
// created them. unread lists those that the server does not show.
func readObjects(ctx context.Context, s *session) (out []snapshot.Object, unread []snapshot.Object, err error) {
	for _, list := range []struct {
		what, query string
		ordered     bool // the query's order has a meaning
	}{{"views", viewsSQL, false}, {"routines", routinesSQL, false}, {"triggers", triggersSQL, true}, {"events", eventsSQL, false}} {
		rows, err := s.rows(ctx, list.query)
		if err != nil {
			return nil, nil, fmt.Errorf("%s: %w", list.what, err)
		}
		if !list.ordered {
			slices.SortFunc(rows, slices.Compare) // by kind, so functions first, and by name
		}
		for _, row := range rows {
			o := snapshot.Object{Kind: row[0], Database: row[1], Name: row[2], Asleep: row[0] == "event" && row[3] == "1"}
			if o.Kind == "view" && row[3] != "VIEW" {
				o.Defect = invalidView
			}
			err := readDefinition(ctx, s, &o)
			if err == nil {
				out = append(out, o)
				continue
			}
			u, err := leaveOut(ctx, s, o, err)
			if err != nil {
				return nil, nil, err
			}
			unread = append(unread, u)
		}
	}
	return out, unread, recordUnknownVariables(ctx, s, out)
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
	if o.Kind != "view" || o.Defect != "" || s.warnings == 0 {
		return nil
	}
	// The dictionary does not mark a view whose definer has lost a privilege.
	warnings, err := s.rows(ctx, warningsSQL)
	if slices.ContainsFunc(warnings, func(w []string) bool { return w[1] == invalidViewWarning }) {
		o.Defect = invalidView
	}
	return err
}

// errNotShown says that SHOW CREATE hides the text of a view or stored program from the backup account.
var errNotShown = errors.New("its definition is not shown to this account")
