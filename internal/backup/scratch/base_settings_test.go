package scratch

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/internal/snapshot"
)

func TestOnlyAnOldBaseWithANativePasswordGetsThatOption(t *testing.T) {
	native := []snapshot.Account{{Create: "CREATE USER `app`@`%` IDENTIFIED WITH 'mysql_native_password'"}}
	assert.Equal(t, "ON", BaseSettings(snapshot.Schema{Accounts: native})[variables.NativePassword])
	assert.Empty(t, BaseSettings(snapshot.Schema{Accounts: native, Examined: true}))
	assert.Empty(t, BaseSettings(snapshot.Schema{}))
}
