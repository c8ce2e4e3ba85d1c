package campaign

import (
	"context"
	"errors"
	"regexp"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/testenv"
)

// holdDown is short, so that one run's promotion does not hold back the next's.
const holdDown = "3s"

// policy is what the product's inventory says. Write probes find out a master that commits nothing.
var policy = []string{"holdDown: " + holdDown, "writeProbe: 500ms", "hangAfter: 5s"}

var (
	holdDownLine = regexp.MustCompile(`(?m)^( *)holdDown: \S+`)
	rebuildLine  = regexp.MustCompile(`(?m)^ *rebuild: \S+\n`)
)

// setHoldDown changes the product's policy, as an operator would. The inventory shows no default, which d must not be.
func (s *Scene) setHoldDown(ctx context.Context, d string) error {
	return s.editPolicy(ctx, func(text string) string { return holdDownLine.ReplaceAllString(text, "${1}holdDown: "+d) })
}

// setRebuild asks again while a plan is open.
func (s *Scene) setRebuild(ctx context.Context, value string) error {
	return testenv.Poll(ctx, promoting, func(ctx context.Context) error {
		return s.editPolicy(ctx, func(text string) string {
			return holdDownLine.ReplaceAllString(rebuildLine.ReplaceAllString(text, ""), "${0}\n${1}rebuild: "+value)
		})
	})
}

func (s *Scene) editPolicy(ctx context.Context, change func(string) string) error {
	reply, err := s.Client.Inventory(ctx)
	if err != nil {
		return err
	}
	if !holdDownLine.MatchString(reply.Inventory) {
		return errors.New("the inventory does not show the hold-down")
	}
	_, err = s.Client.Apply(ctx, api.InventoryRequest{Inventory: change(reply.Inventory)})
	return err
}
