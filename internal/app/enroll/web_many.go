package enroll

import (
	"context"

	"github.com/failoverd/failoverd/internal/api"
	"github.com/failoverd/failoverd/internal/pki"
)

// webTokenFile holds a token for many hosts, with which the follower gets and renews its certificate by itself.
var webTokenFile = etcPath("secrets", "web-token")

// enrollPassing sets a web server up with a token for many hosts. Nothing in /etc/failoverd is this host's own, so it may be copied into
// the image of further ones.
func (e *enrollment) enrollPassing(ctx context.Context) (outcome []string, err error) {
	if exists(etcPath(pki.RoleFollower + ".crt")) {
		return nil, refusef("this host has the role web already, with a certificate of its own").
			WithHelp("move %s and follow.yaml away first", etcPath(pki.RoleFollower+".crt"))
	}
	key, err := pki.NewKey() // only to try the token
	if err != nil {
		return nil, err
	}
	request, err := e.token.SigningRequest(key)
	if err != nil {
		return nil, err
	}
	if _, err := e.watchers.EnrollWeb(ctx, api.WebEnrollRequest{Secret: e.token.Secret, Request: request}); err != nil {
		return nil, err
	}
	p := Plan{Title: e.planTitle()}
	p.addWriteStep(file{webTokenFile, e.token.Text() + "\n", private}) // also in place of an earlier token
	e.passing = true
	if err := e.planServices(ctx, &p, api.Grant{}); err != nil {
		return nil, err
	}
	if run, err := e.console.Propose(ctx, p); err != nil || !run {
		return nil, err
	}
	if err := p.run(ctx, e.console); err != nil {
		return nil, err
	}
	return e.outcome, e.saveRoles()
}
