package sqltext

import (
	"regexp"
	"slices"
)

// quotedValues match the row values in MySQL's English error messages. A value lies between the two groups. MySQL does not escape a value,
// and may truncate a message inside one. So a value runs to the last occurrence of the closing words, or to the end of the message.
var quotedValues = []*regexp.Regexp{
	valuePattern(`Duplicate entry '`, `' for key '`),
	valuePattern(`, record '`, `' would lead to a duplicate entry`),
	valuePattern(`(?:[Ii]ncorrect|Illegal|Invalid) [\w ()-]+ value:? '`, `' (?:for column|for function|found during)`),
	valuePattern(`Invalid \w+ character string: '`, `' for column`),
	valuePattern(`Cannot convert string '`, `' from `),
	valuePattern(`value is out of range in '`, `' on query`),
	valuePattern(`has no partition for value `, `, Error_code: `),
	valuePattern(`Invalid JSON text.*? at position \d+ in '`, `' on query`),
	valuePattern(` near '`, `' at line `),
}

// valuePattern returns a regexp for a value in an error message. The value follows the pattern before, and runs up to the last match of the
// pattern after, or to the end of the message.
func valuePattern(before, after string) *regexp.Regexp {
	return regexp.MustCompile(`(?s)(` + before + `)(?:.*(` + after + `)|.*)`)
}

// errorsWithValues lists the MySQL errors that quote a row value in every language of lc_messages.
var errorsWithValues = []int{1062, 1292, 1366, 1586, 1761, 1762, 1859}

var (
	anyQuote = regexp.MustCompile(`(?s)(['"]).*`)
	// wrongPath matches CLONE's error for a file that the recipient cannot make. It looks like one with a row value.
	wrongPath = regexp.MustCompile(`^[^'"]*Incorrect file path value: '`)
	// changedRows matches the rest of a DML statement from the point where row values may follow.
	changedRows = regexp.MustCompile(`(?is)\b((?:INSERT|REPLACE|UPDATE|DELETE)\s.*?\b(?:VALUES?|SET|SELECT|WHERE|ON))\b.*`)
)

// ErrorWithoutValues puts a question mark in the place of each row value in the message of a MySQL error or warning.
func ErrorWithoutValues(number int, message string) string {
	if wrongPath.MatchString(message) {
		return message
	}
	known := false
	for _, value := range quotedValues {
		if value.MatchString(message) {
			known, message = true, value.ReplaceAllString(message, "${1}?${2}")
		}
	}
	if !known && slices.Contains(errorsWithValues, number) {
		return anyQuote.ReplaceAllString(message, "${1}?")
	}
	return failedQuery.ReplaceAllStringFunc(message, WithoutValues)
}

// WithoutValues truncates a DML statement at the point where row values may follow.
func WithoutValues(statement string) string {
	if ddlPattern.MatchString(statement) {
		return statement
	}
	return changedRows.ReplaceAllString(statement, "$1 …")
}

// ddlPattern matches DDL and GRANT statements, in which words such as INSERT belong to a trigger, a foreign key or a privilege.
var ddlPattern = regexp.MustCompile(`(?i)^(Query: ')?\s*(CREATE|ALTER|DROP|GRANT|REVOKE)\b`)
