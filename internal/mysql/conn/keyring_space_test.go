package conn

import (
	"testing"

	mysqldriver "github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/assert"
)

func TestRefusedLoginNamesASpaceAroundThePassword(t *testing.T) {
	denied := &mysqldriver.MySQLError{Number: CodeAccessDenied}
	assert.ErrorContains(t, withSpaceHint(denied, "secret "), "begins or ends with a space")
	assert.EqualValues(t, CodeAccessDenied, ErrorNumber(withSpaceHint(denied, "secret ")))
	assert.Same(t, denied, withSpaceHint(denied, "two words"))
	assert.NoError(t, withSpaceHint(nil, "secret "), "it may be part of the password")
}
