package reach

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/promote"
	"github.com/failoverd/failoverd/internal/topology"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// copySettings gives the step's server the values of the old master, each that it accepts, until its next start. It returns a history
// message.
func copySettings(ctx context.Context, s stepContext) (string, error) {
	server, err := s.stepServer()
	if err != nil {
		return "", err
	}
	var done []string
	var refused error
	for _, setting := range s.step.Settings {
		value := topology.Variable{Name: setting.Name, Value: setting.Value}
		err := server.Assign(ctx, []topology.Assignment{{Variable: value}})
		if errors.Is(err, topology.ErrUnreachable) {
			return "", err
		}
		refused = errors.Join(refused, err)
		done = append(done, fmt.Sprintf("%s is %q until the next start", setting.Name, setting.Value))
	}
	return strings.Join(done, ", "), refused
}

// checkSameResults returns a Refusal if the target of a switchover would give other results than the master. A probe's variables may be
// minutes old, so it reads them.
func checkSameResults(ctx context.Context, s stepContext, master, target Server) error {
	wanted, err := master.Variables(ctx)
	if err != nil { // as at a full disk: the probes' values have passed
		return nil
	}
	has, err := target.Variables(ctx)
	if err != nil {
		return err
	}
	if unlike := has.UnlikeInResults(wanted, s.plan.From); len(unlike) > 0 {
		return promote.Refusal{Reasons: []string{promote.SettingsRefusal(s.chain.Product, s.plan.Target, unlike)}}
	}
	return nil
}

// doubtOwnTables doubts a replica that is about to be rebuilt, if it has tables that exist nowhere else. The journal records the doubt,
// and the clone then needs a person. facts is a probe of the replica, and errant what is saved of it.
func doubtOwnTables(ctx context.Context, s stepContext, facts topology.Facts, errant gtidset.Set) error {
	info, server, err := s.lookup(s.step.Server)
	unused := facts.Link == nil && len(facts.Databases) == 0 && !facts.Unsurveyed // its installation may have made accounts
	if err != nil || info.Seat == topology.Master || unused || !s.chain.MayHaveOwnData(info, facts) {
		return err
	}
	_, master, err := s.lookup(s.chain.Master())
	if err != nil {
		return err
	}
	extra, err := tablesLackedBy(ctx, master, server)
	if err != nil || len(extra) == 0 {
		return err
	}
	_, executed, err := master.Position(ctx)
	if err != nil {
		return err
	}
	made, err := server.Redefined(ctx, errant)
	if err != nil {
		return err
	}
	missed, err := master.Redefined(ctx, executed.Minus(facts.Executed))
	s.note.Doubt = topology.OwnTablesDoubt(topology.OwnTables(extra, made, missed))
	return err
}

// tablesLackedBy returns the replica's tables that the master does not have. The master is asked last, for it makes a table first.
func tablesLackedBy(ctx context.Context, master, replica Server) ([]string, error) {
	ours, err := replica.Tables(ctx)
	if err != nil || len(ours) == 0 {
		return nil, err
	}
	theirs, err := master.Tables(ctx)
	if err != nil {
		return nil, fmt.Errorf("asking the master for its tables: %w", err)
	}
	slices.Sort(theirs)
	return slices.DeleteFunc(ours, func(table string) bool {
		_, shared := slices.BinarySearch(theirs, table)
		return shared
	}), nil
}
