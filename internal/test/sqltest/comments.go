// Package sqltest puts comments into statements, for the tests of what reads them. The package must not be imported by the product.
package sqltest

import (
	"slices"
	"strings"
)

// Portable are comments of each kind that all supported servers read alike. They hold names, keywords, quotes and signs.
var Portable = []string{
	"/**/", " /* gh-ost */ ", "/* DROP TABLE big, it's `a\" ( ; */", "/*+ SELECT */", " -- EVENT 'big (\n", " #USER \"big )\n", "\t--\n",
	"/*!*/", " /*!50100 */ ", "/* 99999 TABLESPACE big */",
}

// Comments has also those for a later server, and those with the beginning of another within.
var Comments = slices.Concat(Portable, []string{"/*!80400 */", "/*!100000 */", "/* db/migrate/*.rb */"})

// Commented returns a statement with each comment before it, after it, and for each of its spaces; and with each word in a version
// comment. The statement must have no comment, and no space within quotes.
func Commented(statement string, comments []string) (all []string) {
	words := strings.Split(statement, " ")
	for i := range len(words) + 1 {
		before, after := strings.Join(words[:i], " "), strings.Join(words[i:], " ")
		for _, comment := range comments {
			all = append(all, before+comment+after)
		}
		if i < len(words) {
			all = append(all, before+"/*!50100 "+words[i]+"*/"+strings.Join(words[i+1:], " "))
		}
	}
	return all
}
