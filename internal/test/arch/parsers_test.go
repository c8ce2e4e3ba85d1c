package arch

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

// parsers are the marks of a kind of parser, and the one package that may have them.
var parsers = []struct {
	home, what string
	marks      *regexp.Regexp
}{
	{"internal/mysql/event", "reads an event's type byte", regexp.MustCompile(`(?i:raw|rawdata|header)\[4\]|replication\.EventType\(`)},
	{"internal/mysql/event", "sets up a parser of the binary log", binlogParser},
	{"internal/mysql/sqltext", "looks for SQL comments or quotes", regexp.MustCompile(`"/\*!?"|/\\\*\[\^|/\\\*\.|(== |case )'` + "`'")},
	{"internal/mysql/sqltext", "parses foreign keys", regexp.MustCompile(`FOREIGN KEY \\\(|REFERENCES \(\?`)},
	{"internal/mysql/sqltext", "reads SHOW CREATE or SHOW GRANTS with a pattern", definitionPattern},
	{"internal/topology/mysqlversion", "parses MySQL's version",
		regexp.MustCompile(`Sscanf\(.*"%d\.%d|(Split|SplitN|Cut)\((?i:[\w.]*version), "\."`)},
	{"internal/topology/mysqlversion", "compares or builds MySQL's version",
		regexp.MustCompile(`\.AtLeast\(\d|mysqlversion\.(Version|Series)\{[^}]`)},
}

// binlogParser is allowed in rewind too, which reads the files of a stopped server by their positions.
var binlogParser = regexp.MustCompile(`NewBinlogParser`)

// definitionPattern matches a regular expression for a quoted name, or for a clause of SHOW CREATE or SHOW GRANTS.
var definitionPattern = regexp.MustCompile(`regexp\.(Must)?Compile\(\s*(.*\+\n)*.*(\[\^` + "`" + `\]|AUTO_INCREMENT|TABLESPACE|DIRECTORY|` +
	`ENCRYPTION|ENGINE=|CHARACTER SET|COLLATE|DEFINER|UNIQUE KEY|FOR EACH ROW|PRESERVE|IDENTIFIED|DEFAULT ROLE|PASSWORD '|GRANT | ON .* TO )`)

func TestPatternsForDefinitionsAreRecognized(t *testing.T) {
	for pattern, reads := range map[string]bool{
		"` AUTO_INCREMENT=\\d+`":                       true,
		"\n\t\"^CREATE \" +\n\t\"DEFINER=(.*)\"":       true,
		"\"\\\\((`(?:[^`]|``)+`)\\\\)\"":               true,
		"`^Table '([^.']+)\\.([^']+)' doesn't exist$`": false,
	} {
		assert.Equal(t, reads, definitionPattern.MatchString("regexp.MustCompile("+pattern+")"), pattern)
	}
}

func TestNoParserIsImplementedTwice(t *testing.T) {
	t.Parallel()
	for _, s := range everyGo(t) {
		if s.isTest() || strings.HasPrefix(s.dir(), realWorld) || strings.HasPrefix(s.dir(), "internal/test/") {
			continue
		}
		for _, p := range parsers {
			if s.dir() != p.home && (p.marks != binlogParser || s.dir() != "internal/rewind") {
				assert.Empty(t, p.marks.FindString(s.text), "%s %s: that is for %s", s.path, p.what, p.home)
			}
		}
	}
}
