package binlog

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/failoverd/failoverd/internal/object"
	"github.com/failoverd/failoverd/internal/snapshot"
	"github.com/failoverd/failoverd/internal/topology/gtidset"
)

// retraction is a stored record that withdraws GTIDs from the segments numbered below Before, because the server later lacked them.
// Releases before 0.3.0 wrote one instead of starting a new timeline, so only the first timeline has any.
type retraction struct {
	Before uint64      `json:"before"`
	GTIDs  gtidset.Set `json:"gtids"`
}

// retractionPrefix returns the key prefix of the records with which releases before 0.3.0 withdrew stored transactions.
func retractionPrefix(product string) string { return shippedPrefix(product) + "retracted/" }

// readRetractions reads the records with which releases before 0.3.0 withdrew shipped transactions.
func readRetractions(ctx context.Context, store object.Store, product string) ([]retraction, error) {
	entries, err := store.List(ctx, retractionPrefix(product))
	if err != nil {
		return nil, err
	}
	var all []retraction
	for _, e := range entries {
		stored, err := store.Get(ctx, e.Key)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", e.Key, err)
		}
		var r retraction
		if err := json.Unmarshal(stored.Body, &r); err != nil {
			return nil, fmt.Errorf("%s: %w", e.Key, snapshot.ErrDamaged)
		}
		all = append(all, r)
	}
	return all, nil
}
