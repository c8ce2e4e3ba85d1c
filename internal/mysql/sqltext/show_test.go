package sqltext

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestOptionsAreNotFoundInColumnsNamesOrComments(t *testing.T) {
	const items = "CREATE TABLE `t AUTO_INCREMENT=1` (\n  `a` int AUTO_INCREMENT COMMENT ' AUTO_INCREMENT=2',\n  `b` text COLLATE x_bin\n)"
	const comment = " COMMENT=' AUTO_INCREMENT=3 DATA DIRECTORY=''/x'''"
	const create = items + " /*!50100 TABLESPACE `a``b` */ ENGINE=InnoDB AUTO_INCREMENT=7 DEFAULT CHARSET=x COLLATE=x_ci" + comment +
		" /*!80016 ENCRYPTION='N' */\n/*!50100 PARTITION BY KEY (a)\n(PARTITION tablespace TABLESPACE = `c` DATA DIRECTORY = '/d') */"
	for name, want := range map[OptionName][]string{AutoIncrement: {"7"}, CharacterSet: {"x"}, Collate: {"x_ci"}, Directory: {"'/d'"},
		Encryption: {"'N'"}, Tablespace: {"`a``b`", "`c`"}} {
		assert.Equal(t, want, Options(create, name), name)
	}
	assert.Equal(t, items+" ENGINE=InnoDB DEFAULT CHARSET=x COLLATE=x_ci"+comment+"\n/*!50100 PARTITION BY KEY (a)\n(PARTITION tablespace) */",
		Without(create, AutoIncrement, Directory, Encryption, Tablespace))
	assert.Empty(t, Option(items+comment, AutoIncrement))
}

func TestOptionsOfADatabase(t *testing.T) {
	const plain = "CREATE DATABASE `d` /*!40100 DEFAULT CHARACTER SET x COLLATE x_ci */"
	assert.Equal(t, "x", Option(plain, CharacterSet))
	assert.Equal(t, "x_ci", Option(plain, Collate))
	assert.Equal(t, plain, Without(plain+" /*!80016 DEFAULT ENCRYPTION='N' */", Encryption))
}

func TestTablesAreEqualApartFromSpellingAndIgnoredOptions(t *testing.T) {
	table := func(column, options string) string {
		return "CREATE TABLE `t` (\n  `s` " + column + "\n) ENGINE=InnoDB" + options + " DEFAULT CHARSET=latin1"
	}
	assert.True(t, Equal(table("text", ""), table("text CHARACTER SET latin1 COLLATE latin1_swedish_ci", "")))
	assert.False(t, Equal(table("text", ""), table("text CHARACTER SET latin1 COLLATE latin1_bin", "")))
	assert.False(t, Equal(table("text", ""), table("text", " AUTO_INCREMENT=2")))
	assert.True(t, Equal(table("text", ""), table("text", " AUTO_INCREMENT=2"), AutoIncrement))
	assert.False(t, Equal(table("text COMMENT ' AUTO_INCREMENT=1'", ""), table("text COMMENT ' AUTO_INCREMENT=2'", ""), AutoIncrement))
}

func TestHeadsOfObjectsAreReadInEitherQuotes(t *testing.T) {
	for _, create := range []string{"CREATE DEFINER=`a``b`@`%` TRIGGER `on` BEFORE INSERT ON `t t` FOR EACH ROW SET @a = 1",
		"CREATE DEFINER=\"a`b\"@\"%\" TRIGGER \"on\" BEFORE INSERT ON \"t t\" FOR EACH ROW SET @a = 1"} {
		user, host, _ := Definer(create)
		name, table, _ := TriggerNames(create)
		assert.Equal(t, []string{"a`b", "%", "on", "t t"}, []string{user, host, name.Name(), table.Name()})
	}
	_, host, _ := Definer("CREATE ALGORITHM=MERGE DEFINER=``@`h` SQL SECURITY DEFINER VIEW `v` AS select 1")
	assert.Equal(t, "h", host)
	_, _, found := Definer("CREATE VIEW v AS SELECT 'DEFINER=`a`@`b`'")
	assert.False(t, found)
}

func TestEventExpiresOnlyWithAnEndAndWithoutPreserve(t *testing.T) {
	const head = "CREATE DEFINER=`a`@`%` EVENT `e` ON SCHEDULE EVERY '1:1' HOUR_MINUTE STARTS '2020-01-01 00:00:00'"
	const ends = head + " ENDS '2021-01-01 00:00:00' ON COMPLETION "
	assert.Equal(t, "2021-01-01 00:00:00", EventExpiry(ends+"NOT PRESERVE ENABLE DO SELECT 1"))
	assert.Empty(t, EventExpiry(ends+"PRESERVE ENABLE DO SELECT 1"))
	assert.Empty(t, EventExpiry(head+" ON COMPLETION NOT PRESERVE ENABLE DO SELECT 1"))
	for _, status := range []string{"ENABLE", "DISABLE", "DISABLE ON SLAVE", "DISABLE ON REPLICA"} {
		assert.Equal(t, ends+"NOT PRESERVE DO SELECT 1", WithoutEventStatus(ends+"NOT PRESERVE "+status+" DO SELECT 1"))
	}
}

func TestClausesOfAccountsAndServers(t *testing.T) {
	assert.Equal(t, "auth_socket", AuthenticationPlugin("CREATE USER `IDENTIFIED WITH 'x'`@`%` IDENTIFIED WITH 'auth_socket' REQUIRE NONE"))
	assert.Empty(t, AuthenticationPlugin("CREATE USER `a`@`%` IDENTIFIED WITH '../x' REQUIRE NONE"))
	assert.Equal(t, "CREATE SERVER `s` OPTIONS (USER 'PASSWORD ', PASSWORD '…', PORT 1)",
		WithoutServerPassword("CREATE SERVER `s` OPTIONS (USER 'PASSWORD ', PASSWORD 'a''\\'b', PORT 1)"))
}

func TestGrantNamesItsObject(t *testing.T) {
	for text, want := range map[string]Grant{
		"SHOW VIEW, SELECT ON *.*":        {On: OnServer, Privileges: []Privilege{{Name: "SHOW VIEW"}, {Name: "SELECT"}}},
		"SELECT ON `d\\_%`.*":             {On: OnDatabase, Database: "d\\_%", Privileges: []Privilege{{Name: "SELECT"}}},
		"SELECT (`a, b`, `c`) ON `d`.`*`": {On: OnTable, Database: "d", Name: "*", Privileges: []Privilege{{"SELECT", []string{"a, b", "c"}}}},
		"EXECUTE ON PROCEDURE `d`.`p`":    {On: OnProcedure, Database: "d", Name: "p", Privileges: []Privilege{{Name: "EXECUTE"}}},
		"EXECUTE ON FUNCTION `d`.`f`":     {On: OnFunction, Database: "d", Name: "f", Privileges: []Privilege{{Name: "EXECUTE"}}},
		"PROXY ON ``@``":                  {On: OnAccount, Privileges: []Privilege{{Name: "PROXY"}}},
		"`r ON (x`@`%`":                   {On: OfRoles, Privileges: []Privilege{{Name: "`r ON (x`@`%`"}}},
	} {
		statement := "GRANT " + text + " TO `u`@`%`"
		g, ok := ParseGrant(statement)
		require.True(t, ok, statement)
		assert.Equal(t, statement, g.String())
		g.rest = ""
		assert.Equal(t, want, g)
	}
	_, ok := ParseGrant("REVOKE SELECT ON `mysql`.* FROM `u`@`%`")
	assert.False(t, ok)
}
