package server_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/pki"
)

func TestOnlyOperatorsOfTheProductReadSavedRows(t *testing.T) {
	s := newSite(t)
	for _, who := range []caller{s.caller(pki.RoleViewer, "bob"), s.caller(pki.RoleFollower, "nagios"), s.caller(pki.RoleGuard, "db1"),
		s.caller(pki.RoleDump, "db4"), s.caller(pki.RoleOperator, "carol", "wiki")} {
		for _, line := range []string{"GET /v1/products/shop/errant", "GET /v1/products/shop/errant/part"} {
			status, _ := who.ask(line, "")
			assert.Equal(t, http.StatusForbidden, status, "%s: %s", who.Name, line)
		}
	}
	status, _ := s.caller(pki.RoleOperator, "alice", "shop").ask("GET /v1/products/shop/errant", "")
	assert.NotEqual(t, http.StatusForbidden, status)
}
