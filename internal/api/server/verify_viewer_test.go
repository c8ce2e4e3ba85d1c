package server_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/journal"
	"github.com/failoverd/failoverd/internal/pki"
)

func TestOnlyOperatorsReadTheKeysAndProgramsOfFindings(t *testing.T) {
	s := newSite(t)
	v := journal.Verification{Epoch: 1, Master: "db1", Began: s.Now(), Ended: s.Now(), Replicas: []journal.ComparedReplica{{Server: "db3",
		Result: journal.DataDiffers, Findings: []journal.TableFinding{
			{Table: "tokens", Kind: journal.RowsMissing, Key: "token", First: "PLANTED-1", Last: "PLANTED-2"},
			{Table: "items", Kind: journal.NotCompared, Detail: "the row with id = PLANTED-3 did not match"},
			{Table: "function sign", Object: true, Kind: journal.ObjectMissing, Repair: "RETURN 'PLANTED-4'", RepairAtMaster: "PLANTED-5"}}}}}
	s.Must(journal.Command{Verified: &journal.SetVerification{Product: "shop", Verification: v}})
	v.Only = &journal.Part{Objects: true}
	s.Must(journal.Command{Amended: &journal.SetVerification{Product: "shop", Verification: v, Asked: true}})
	const result = "GET /v1/products/shop/verify"

	for _, role := range []string{pki.RoleViewer, pki.RoleFollower, pki.RoleDump, pki.RoleGuard} {
		who := s.caller(role, "bob")
		for _, pattern := range everyRoute() {
			if strings.HasPrefix(pattern, "GET ") && pattern != "GET /v1/events" {
				_, text := who.ask(requestOf(pattern, "shop"), "")
				assert.NotContains(t, text, "PLANTED", "%s as %s", pattern, role)
			}
		}
	}
	_, text := s.caller(pki.RoleViewer, "bob").ask(result, "")
	assert.Contains(t, text, "function sign")
	assert.Contains(t, text, "withheld")
	_, text = s.caller(pki.RoleOperator, "alice").ask(result, "")
	assert.Equal(t, 10, strings.Count(text, "PLANTED"), "the result and its part are whole")
}
