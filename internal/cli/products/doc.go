// Package products has the commands that inspect and operate products, their servers and the watchers, such as "status" and "switchover".
//
// It parses, asks and prints. It must not judge a chain or plan a change: the watchers do that.
package products
