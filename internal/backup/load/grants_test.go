package load

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/failoverd/failoverd/internal/mysql/sqltext"
)

func TestSplitGrantReturnsOneStatementPerPrivilege(t *testing.T) {
	for statement, want := range map[string][]string{
		"GRANT SELECT (`a, b`, `c`), INSERT ON `d`.`t` TO `u`@`%`": {
			"GRANT SELECT (`a, b`) ON `d`.`t` TO `u`@`%`", "GRANT SELECT (`c`) ON `d`.`t` TO `u`@`%`", "GRANT INSERT ON `d`.`t` TO `u`@`%`"},
		"GRANT A_ADMIN,B_ADMIN ON *.* TO `u`@`%` WITH GRANT OPTION": {
			"GRANT A_ADMIN ON *.* TO `u`@`%` WITH GRANT OPTION", "GRANT B_ADMIN ON *.* TO `u`@`%` WITH GRANT OPTION"},
		"GRANT `r ON (x`@`%`,`s`@`%` TO `u`@`%`":          {"GRANT `r ON (x`@`%` TO `u`@`%`", "GRANT `s`@`%` TO `u`@`%`"},
		"GRANT PROXY ON ``@`` TO `u`@`%`":                 {"GRANT PROXY ON ``@`` TO `u`@`%`"},
		"REVOKE SELECT, INSERT ON `mysql`.* FROM `u`@`%`": {"REVOKE SELECT, INSERT ON `mysql`.* FROM `u`@`%`"},
	} {
		assert.Equal(t, want, sqltext.SplitGrant(statement))
	}
	assert.Equal(t, []string{"GRANT SET_ANY_DEFINER ON *.* TO `u`@`%`", "GRANT ALLOW_NONEXISTENT_DEFINER ON *.* TO `u`@`%`"},
		successorGrants("GRANT SET_USER_ID ON *.* TO `u`@`%`"))
	assert.Empty(t, successorGrants("GRANT SELECT ON *.* TO `u`@`%`"))
}

func TestStubTableForGrantHasEachColumnOnce(t *testing.T) {
	id, columns, found := tableOfGrant("GRANT SELECT (`a, b`, `c`), UPDATE (`C`, `Failoverd`) ON `d`.`t` TO `u`@`%`")
	assert.True(t, found)
	assert.Equal(t, "CREATE TABLE `d`.`t` (`a, b` INT, `c` INT, `Failoverd` INT)", stubTable(id, columns))
}
