// Package console has the words that the commands, the panel and the demo's screen share: styles, lengths of time, sizes, verdicts and
// plans as people read them. The package must not judge a product: package summary does.
package console
