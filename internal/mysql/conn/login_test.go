package conn

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestPrintedLoginShowsUserButNoPassword(t *testing.T) {
	login := Login{Addr: "db1:3306", Account: Account{User: "probe", Password: "secret"}}
	for _, verb := range []string{"%v", "%+v", "%#v"} {
		assert.Contains(t, fmt.Sprintf(verb, login), "probe", verb)
		assert.NotContains(t, fmt.Sprintf(verb, login), "secret", verb)
	}
}
