package stage

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/testenv"
)

// Inventory is the products file of the chain as it was made.
func (s *Stage) Inventory() string { return s.InventoryWith() }

// InventoryWith is Inventory with further lines of policy.
func (s *Stage) InventoryWith(more ...string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "products:\n  %s:\n", s.Product)
	for _, line := range slices.Concat(s.options.Policy, more) {
		fmt.Fprintf(&b, "    %s\n", line)
	}
	b.WriteString("    servers:\n")
	for _, server := range s.Chain.Servers {
		if server.Seat == testenv.Spare {
			continue
		}
		fmt.Fprintf(&b, "      - {name: %s, host: %s, port: %d, zone: %s, seat: %s}\n", server.Name, server.Host, server.Port,
			server.Zone, server.Seat)
	}
	return b.String()
}

// Apply puts the inventory into the journal.
func (s *Stage) Apply(ctx context.Context) error {
	_, err := s.Client.Apply(ctx, api.InventoryRequest{Inventory: s.Inventory()})
	return err
}
