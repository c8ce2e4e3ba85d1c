package dump

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
)

// laterText is text that only a server of the named version or a later one reads.
var laterText = regexp.MustCompile(`/\*!\d+ .*?\*/`)

func TestSessionSetupSkipsVariableThatOlderMySQLLacks(t *testing.T) {
	assert.Contains(t, initSessionSQL, "show_gipk_in_create_table_and_information_schema = ON")
	assert.NotContains(t, laterText.ReplaceAllString(initSessionSQL, ""), "show_gipk", "MySQL 8.0.29 refuses the whole statement")
}
