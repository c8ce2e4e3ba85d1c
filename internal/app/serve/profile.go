package serve

import (
	"context"
	"time"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/mysql/conn"
	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/internal/topology"
)

// profileTimeout limits the login at one server and the reading of its profile.
const profileTimeout = 4 * time.Second

// readProfile implements hosts.ProfileFunc. The server need not be in the inventory.
func (p *Service) readProfile(ctx context.Context, product string, server topology.Server, withSQL bool) (api.Profile, error) {
	credentials := p.credentialsFor(product)
	profile, err := variables.ProfileAt(ctx, conn.Login{Addr: server.Addr(), Account: credentials.Control, TLS: credentials.TLS,
		Timeout: profileTimeout})
	if !withSQL {
		profile = profile.WithoutStatements()
	}
	return api.Profile(profile), err
}
