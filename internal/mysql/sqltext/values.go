package sqltext

import (
	"regexp"
	"slices"
)

// quotedValues find row values in MySQL's English messages, between the two groups. MySQL does not escape a value, and may cut a
// message off inside of one. So a value ends at the last words that can follow it, or with the message.
var quotedValues = []*regexp.Regexp{
	between(`Duplicate entry '`, `' for key '`),
	between(`, record '`, `' would lead to a duplicate entry`),
	between(`(?:[Ii]ncorrect|Illegal|Invalid) [\w ()-]+ value:? '`, `' (?:for column|for function|found during)`),
	between(`Invalid \w+ character string: '`, `' for column`),
	between(`Cannot convert string '`, `' from `),
	between(`value is out of range in '`, `' on query`),
	between(`has no partition for value `, `, Error_code: `),
	between(`Invalid JSON text.*? at position \d+ in '`, `' on query`),
	between(` near '`, `' at line `),
}

func between(before, after string) *regexp.Regexp {
	return regexp.MustCompile(`(?s)(` + before + `)(?:.*(` + after + `)|.*)`)
}

// quoting are the errors that quote a value in each language of lc_messages.
var quoting = []int{1062, 1292, 1366, 1586, 1761, 1762, 1859}

var (
	anyQuote = regexp.MustCompile(`(?s)(['"]).*`)
	// changedRows finds from where on a statement that changes rows has their values.
	changedRows = regexp.MustCompile(`(?is)\b((?:INSERT|REPLACE|UPDATE|DELETE)\s.*?\b(?:VALUES?|SET|SELECT|WHERE|ON))\b.*`)
)

// ErrorWithoutValues puts a question mark in the place of each row value in the message of a MySQL error or warning.
func ErrorWithoutValues(number int, message string) string {
	known := false
	for _, value := range quotedValues {
		if value.MatchString(message) {
			known, message = true, value.ReplaceAllString(message, "${1}?${2}")
		}
	}
	if !known && slices.Contains(quoting, number) {
		return anyQuote.ReplaceAllString(message, "${1}?")
	}
	return failedQuery.ReplaceAllStringFunc(message, WithoutValues)
}

// WithoutValues cuts a statement off where it may go on with the values of rows.
func WithoutValues(statement string) string {
	if definition.MatchString(statement) {
		return statement
	}
	return changedRows.ReplaceAllString(statement, "$1 …")
}

// definition finds the statements in which those words are part of a trigger, a foreign key or a privilege.
var definition = regexp.MustCompile(`(?i)^(Query: ')?\s*(CREATE|ALTER|DROP|GRANT|REVOKE)\b`)
