package scratch

import (
	"maps"
	"slices"

	"github.com/failoverd/failoverd/internal/mysql/variables"
	"github.com/failoverd/failoverd/internal/snapshot"
)

// BaseSettings returns the settings for a server on the files of a physical base. Bases up to 0.4.0 did not record mysql_native_password,
// so it is turned on if one of their accounts needs it.
func BaseSettings(schema snapshot.Schema) map[string]string {
	settings := map[string]string{}
	maps.Copy(settings, schema.Settings)
	isNative := func(a snapshot.Account) bool { return len(variables.NativeAccounts(a.Create)) > 0 }
	if !schema.Examined && slices.ContainsFunc(schema.Accounts, isNative) {
		settings[variables.NativePassword] = "ON"
	}
	return settings
}
