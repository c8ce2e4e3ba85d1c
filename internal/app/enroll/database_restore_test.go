package enroll

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/mysql/local"
)

func TestInitRestoresOnlyIntoAnEmptyStandaloneServer(t *testing.T) {
	for refusal, f := range map[string]local.Facts{
		"":                 {Accounts: []string{"failoverd@%", local.RestoreUser + "@127.0.0.1"}},
		"databases (shop)": {Databases: []string{"shop"}},
		"accounts (app@%)": {Accounts: []string{"app@%"}},
		"source":           {Source: "db2:3306"},
		"replicas":         {HasReplicas: true},
	} {
		f.Variables = map[string]string{"version": "8.4.3"}
		if err := checkRestoreTarget(f, []string{"failoverd"}, "db1"); refusal == "" {
			assert.NoError(t, err)
		} else {
			assert.ErrorContains(t, err, refusal)
		}
	}
}
